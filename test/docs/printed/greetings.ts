import { Controller, Get, Module, Param } from '@nestjs/common';
import { MessagePattern } from '@nestjs/microservices';
import { Cluster, ClusterModule } from '@nest-cluster/core';
import { ClusterClient, ClusterServer } from '@nest-cluster/microservices';
import type { Observable } from 'rxjs';

@Controller('greetings')
export class GreetingsController {
  constructor(
    private readonly client: ClusterClient,
    private readonly cluster: Cluster,
  ) {}

  @Get(':name')
  ask(@Param('name') name: string): Observable<string> {
    return this.client.send<string>('greet', name);
  }

  @MessagePattern('greet')
  greet(name: string): string {
    return `${this.cluster.self.name} greets ${name}`;
  }
}

@Module({
  imports: [ClusterModule.forRoot()],
  controllers: [GreetingsController],
  providers: [ClusterServer, ClusterClient],
})
export class AppModule {}
