/** Records what the application's code saw, in a file that all replicas share and that outlives them. */
import { openSync, writeSync } from 'node:fs';
import { RequestContext, TransactionContext } from '@mikro-orm/core';
import { ClsServiceManager } from 'nestjs-cls';

export function setting(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`Set the variable ${name}.`);
  return value;
}

export const REPLICA: string = setting('SHOP_REPLICA');
const file = openSync(setting('SHOP_JOURNAL'), 'a');

/** Each line has the async contexts of its caller. */
export function note(type: string, fields: Readonly<Record<string, unknown>> = {}): void {
  const context = {
    tenant: ClsServiceManager.getClsService().get<string | undefined>('tenant') ?? null,
    hasEntityManager: RequestContext.getEntityManager() !== undefined,
    isInTransaction: TransactionContext.getEntityManager() !== undefined,
  };
  writeSync(file, `${JSON.stringify({ type, by: REPLICA, at: Date.now(), context, ...fields })}\n`);
}
