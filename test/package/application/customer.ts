/** A browser that keeps its cookie, even after a logout. */
import type { Replica } from './shop.js';

export class Customer {
  private cookie = '';

  async visitAccount(replica: Replica, method = 'GET'): Promise<string> {
    const response = await fetch(`${replica.origin}/account`, { method, headers: { cookie: this.cookie } });
    this.cookie = response.headers.get('set-cookie')?.split(';')[0] ?? this.cookie;
    return response.text();
  }
}
