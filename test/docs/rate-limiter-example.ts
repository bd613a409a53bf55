import { Injectable } from '@nestjs/common';
import { ClusterRateLimiter, WithRateLimit } from '@nest-cluster/core';

@Injectable()
export class Quotes {
  constructor(private readonly limiter: ClusterRateLimiter) {}

  @WithRateLimit('quotes', { limit: 10, intervalMs: 1_000 })
  async fetchQuote(url: string): Promise<Response> {
    const response = await fetch(url);
    if (response.status === 429) {
      const after = response.headers.get('Retry-After') ?? ''; // seconds, or a date
      const ms = /^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - Date.now();
      await this.limiter.pause('quotes', ms >= 0 ? ms : '5s');
    }
    return response;
  }
}
