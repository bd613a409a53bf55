/** Chooses the `StoreWrites` of the running store, so that no caller asks where its entries are. */
import { Inject, Injectable } from '@nestjs/common';
import { KeyWrites } from './registers/key-writes.js';
import { StoreAccess } from './store-access.js';
import { createEngineWrites, type StoreWrites } from './store-writes.js';

@Injectable()
export class ChosenWrites {
  private ofEngine: StoreWrites | undefined;

  constructor(
    @Inject(KeyWrites) private readonly embedded: KeyWrites,
    @Inject(StoreAccess) private readonly access: StoreAccess,
  ) {}

  get current(): StoreWrites {
    const conditions = this.access.provider?.conditions;
    if (conditions === undefined) return this.embedded;
    if (this.ofEngine?.conditions !== conditions) this.ofEngine = createEngineWrites(conditions);
    return this.ofEngine;
  }
}
