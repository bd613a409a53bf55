/** The reader's own providers, which the examples of the manual inject. The specs replace them with mocks. */

/** It is not abstract, because a module of the manual lists it. */
export class Mailer {
  async send(_to: string, _subject: string, _options?: { idempotencyKey: string }): Promise<void> {}
}

export abstract class Smtp {
  abstract send(to: string): Promise<void>;
}

export abstract class Pager {
  abstract alert(text: string): Promise<void>;
}

export abstract class Uptime {
  abstract ping(): Promise<void>;
}

export abstract class AuditLog {
  abstract write(line: string): Promise<void>;
}

export abstract class Bank {
  abstract downloadRates(): Promise<void>;
}

export abstract class Ledger {
  abstract closeDay(day?: Date): Promise<void>;
  abstract charge(order: string, token: number | null): Promise<void>;
  abstract writeReport(token: number | null): Promise<void>;
  abstract warmUp(): Promise<void>;
}

export abstract class Outbox {
  abstract listAfter(cursor: number, signal: AbortSignal): Promise<number[]>;
  abstract claim(id: number, token: number): Promise<boolean>;
  abstract sendAndMark(id: number): Promise<void>;
}

export abstract class Warehouse {
  abstract shipOnce(order: string): Promise<void>;
}

export abstract class Inventory {
  abstract release(seat: string): Promise<void>;
}

export abstract class Files {
  abstract resize(name: string): Promise<void>;
  abstract export(name: string): Promise<void>;
}

export abstract class SearchIndex {
  abstract rebuild(): Promise<void>;
  abstract put(key: string, document: unknown): Promise<void>;
  abstract remove(key: string): Promise<void>;
}

export abstract class Shops {
  abstract sync(shop: string): Promise<void>;
  abstract removeOldCarts(): Promise<void>;
  /** Resolves with true after the last page. */
  abstract importPage(shop: string, page: number): Promise<boolean>;
}

export abstract class Tasks {
  abstract run(kind: string, id: string): Promise<void>;
}

export abstract class PriceGateway {
  abstract notify(id: string): void;
}

export abstract class Messenger {
  /** Resolves when the signal has aborted and the connection has ended. */
  abstract stayConnected(account: string, signal: AbortSignal): Promise<void>;
  abstract send(account: string, text: string): Promise<void>;
}
