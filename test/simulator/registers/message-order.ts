/** Checks that no message of a leader overtakes changes that it holds back (K9). */
import type { Incarnation, RegisterMachine, RegisterMessage } from '@nest-cluster/protocol';

/** What the messages to one peer have presumed so far. */
interface Presumed {
  readonly term: number;
  version: number;
}

/** Makes the machine report changes that it sends after a message that presumed them. */
export function watchMessageOrder(machine: RegisterMachine, violation: (what: string) => void): void {
  const presumed = new Map<Incarnation, Presumed>();
  const check = (peer: Incarnation, message: RegisterMessage): void => {
    let last = presumed.get(peer);
    if (message.type === 'changes') {
      if (last?.term !== message.term) presumed.set(peer, (last = { term: message.term, version: 0 }));
      if (message.after < last.version)
        violation(`${peer} gets the changes after ${message.after} behind a message of ${last.version}`);
    }
    if (last !== undefined) last.version = Math.max(last.version, versionOf(message));
  };
  const step = machine.step.bind(machine);
  machine.step = (input, now) => {
    const effects = step(input, now);
    for (const effect of effects)
      if (effect.type === 'send') for (const peer of effect.to) check(peer, effect.message);
    return effects;
  };
}

/** The version that the receiver must have, or gets, with this message. */
function versionOf(message: RegisterMessage): number {
  if (message.type === 'changes' || message.type === 'lead') return message.version;
  if (message.type === 'answers') return Math.max(...message.answers.map(versionOf));
  if (message.type !== 'answer' || !message.needsCopy) return 0;
  return 'version' in message.outcome ? message.outcome.version : 0;
}
