import { Injectable } from '@nestjs/common';
import { ClusterMessage, OnClusterMessage, type MessageDecorator } from '@nest-cluster/core';

export interface Topics {
  'tax.add': { body: { net: number }; answer: number };
}

// #region printed
export const OnMessage: MessageDecorator<Topics> = OnClusterMessage;
// #endregion

@Injectable()
export class Taxes {
  @OnMessage('tax.add')
  add({ body }: ClusterMessage<{ net: number }>): number {
    return body.net * 1.25;
  }
}
