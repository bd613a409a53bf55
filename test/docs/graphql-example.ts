import { Module } from '@nestjs/common';
import { Args, Mutation, Resolver, Subscription } from './stubs/nestjs-graphql.js';
import { ClusterModule } from '@nest-cluster/core';
import { SafeClusterPubSub } from '@nest-cluster/graphql';

@Resolver()
export class CommentsResolver {
  constructor(private readonly pubSub: SafeClusterPubSub) {}

  @Mutation(() => String)
  async addComment(@Args('text') text: string): Promise<string> {
    await this.pubSub.publish('commentAdded', { commentAdded: text });
    return text;
  }

  @Subscription(() => String)
  commentAdded(): AsyncIterableIterator<unknown> {
    return this.pubSub.asyncIterableIterator('commentAdded');
  }
}

@Module({ imports: [ClusterModule.forRoot()], providers: [SafeClusterPubSub, CommentsResolver] })
export class AppModule {}
