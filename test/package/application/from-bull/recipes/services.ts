import { setTimeout } from 'node:timers/promises';

export class Tasks {
  readonly begun: string[] = [];

  async run(kind: string, _id: string): Promise<void> {
    this.begun.push(kind);
    await setTimeout(100);
  }
}

export class Shops {
  readonly pages: number[] = [];

  async importPage(_shop: string, page: number): Promise<boolean> {
    return this.pages.push(page) === 3;
  }
}
