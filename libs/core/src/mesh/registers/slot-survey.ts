/** Finds the free slots of a key with permits in this node's copy, which may be outdated, and asks the leader whose turn it is (Z6). */
import { ALL_LOCKS_BAR, barOf, countCallsAhead, queueViewOf, type Register } from '@nest-cluster/protocol';
import {
  callRegister,
  type RegisterTable,
  type SlotQuestion,
  type SlotSurvey,
} from '../../backend/membership-and-registers.js';

/** Without an answer in this time, only the first call gets a slot. In milliseconds. */
const ANSWER_MS = 1_000;

export async function surveySlots(
  registers: RegisterTable,
  { queue, slots, claimed, tickets }: SlotQuestion,
): Promise<SlotSurvey> {
  const isFree = (name: string): boolean =>
    !(registers.peek(name) ?? registers.peek(barOf(name)) ?? registers.peek(ALL_LOCKS_BAR));
  const listFree = (): number[] =>
    slots.flatMap((name, slot) => (!claimed.has(slot) && isFree(name) ? slot : []));
  const isBehind = (ticket: string | undefined): boolean =>
    ticket !== undefined && ticket !== registers.peek(queue)?.value;
  const view =
    tickets.some(isBehind) && listFree().length > 1
      ? await readView(registers, queueViewOf(queue, slots.length))
      : undefined;
  const first = registers.peek(queue)?.value;
  const beforeAll = first === undefined || tickets.includes(first) ? 0 : 1;
  return {
    free: listFree(),
    doubtful: [...slots.keys()],
    ahead: countCallsAhead(view, tickets).map((count, at) => (tickets[at] === first ? 0 : beforeAll + count)),
  };
}

async function readView(registers: RegisterTable, key: string): Promise<Register | undefined> {
  try {
    const outcome = await callRegister(registers, { type: 'read', key }, ANSWER_MS);
    return outcome.type === 'done' ? outcome.register : undefined;
  } catch {
    // The node stops, and the waiting calls get that error themselves.
    return undefined;
  }
}
