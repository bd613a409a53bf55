/** The names of the registers of locks and permits. They are stored, and nodes of different versions must agree on them. */
import { PERMIT_PREFIX } from '@nest-cluster/protocol';

const SLOT = new RegExp(`^lock:${PERMIT_PREFIX}\\d+:`);

/** Name of the register of a lock. */
export function nameOf(key: string): string {
  return `lock:${key}`;
}

/** Slot 0 is the plain lock. So calls that disagree on `permits` admit the larger number, and not the sum. */
export function slotKeyOf(key: string, slot: number): string {
  return slot === 0 ? key : `${PERMIT_PREFIX}${slot}:${key}`;
}

/** The lock in whose queue the calls for a permit wait. */
export function queueKeyOf(key: string): string {
  return `${PERMIT_PREFIX}queue:${key}`;
}

/** For the register of any slot, the register of slot 0. */
export function withoutSlot(name: string): string {
  return name.replace(SLOT, 'lock:');
}
