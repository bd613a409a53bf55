/** Timers that are due at about the same time fire in one callback, so that their requests can leave together in that turn (L17). */
import type { BackgroundRuntime, Cancel } from '../support/runtime.js';

/** A timer may be so much late, in milliseconds. */
const SLOT_MS = 10;
/** Slots end after a round time, because a timer for that time is set by two readings of the clock. In milliseconds. */
const OFFSET_MS = 3;

interface Slot {
  readonly acts: Set<{ readonly act: () => void }>;
  readonly cancel: Cancel;
}

export function shareTimers(runtime: BackgroundRuntime): BackgroundRuntime {
  const slots = new Map<number, Slot>();
  const openSlot = (at: number, ms: number): Slot => {
    const acts: Slot['acts'] = new Set();
    const cancel = runtime.after(ms, () => {
      slots.delete(at);
      for (const { act } of acts) act();
    });
    const slot = { acts, cancel };
    slots.set(at, slot);
    return slot;
  };
  const after = (ms: number, act: () => void): Cancel => {
    const { mono } = runtime.clocks();
    const at = Math.ceil((mono + Math.max(0, ms) - OFFSET_MS) / SLOT_MS) * SLOT_MS + OFFSET_MS;
    const slot = slots.get(at) ?? openSlot(at, at - mono);
    const timer = { act };
    slot.acts.add(timer);
    return () => {
      if (!slot.acts.delete(timer) || slot.acts.size > 0 || slots.get(at) !== slot) return;
      slots.delete(at);
      slot.cancel();
    };
  };
  return { clocks: () => runtime.clocks(), random: () => runtime.random(), after };
}
