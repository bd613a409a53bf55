/**
 * P4: with manual recovery, no write reaches another side before a choice. Checks the phases whose only fault
 * is a cut that all nodes noticed. Restarts and pauses can move a node between sides.
 */
import { at, describe, type Checker, type History, type Violation } from '../history/history.js';
import { nodeOf } from '../history/streams.js';

interface Span {
  readonly from: number;
  readonly to: number;
}

export const p4Apart: Checker = (history) => {
  if (history.profile.recovery !== 'manual') return [];
  const automaticAt = history.of('choice').find(({ choose }) => choose === 'automatic')?.t0 ?? Infinity;
  return phasesOf(history).flatMap((phase) => {
    const cut = onlyCut(history, phase);
    if (cut === undefined || automaticAt < cut.to || !isNoticed(history, cut)) return [];
    const chosenAt = history.of('choice').find(({ t0 }) => t0 > cut.from)?.t0 ?? Infinity;
    return leaks(history, cut, Math.min(chosenAt, phase.to)).slice(0, 1);
  });
};

function phasesOf(history: History): Span[] {
  const ends = history.of('settled').map(({ equalAt }) => equalAt ?? Infinity);
  return ends.slice(1).map((to, index) => ({ from: ends[index] ?? Infinity, to }));
}

function onlyCut(history: History, { from, to }: Span): Span | undefined {
  const isInPhase = (t: number) => t > from && t < to;
  const changes = history.of('links').filter(({ t0 }) => isInPhase(t0));
  const [start, end] = changes;
  const hasOtherFault =
    changes.slice(1).some(({ cut, lossy }) => cut.length + lossy.length > 0) ||
    [...history.of('ended'), ...history.of('halt')].some(({ t0 }) => isInPhase(t0));
  return start === undefined || end === undefined || hasOtherFault
    ? undefined
    : { from: start.t1, to: end.t0 };
}

function isApart({ reach }: History, { from, to }: Span, one: number, other: number): boolean {
  return !reach.canReach(one, from, other, to - 1) && !reach.canReach(other, from, one, to - 1);
}

/** Each pair of nodes is either connected directly, or apart and has declared each other down. */
function isNoticed(history: History, cut: Span): boolean {
  const running = history
    .of('began')
    .filter(({ t }) => t < cut.from)
    .filter(({ node }) => !history.of('ended').some((end) => end.node === node && end.t0 < cut.from));
  const downs = history
    .of('received')
    .filter(({ event, t }) => event === 'nodeDown' && t > cut.from && t < cut.to);
  return running.every((one) =>
    running.every((other) =>
      isApart(history, cut, one.host, other.host)
        ? downs.some((down) => down.node === one.node && nodeOf(down).name === other.name)
        : history.reach.isSound(one.host, other.host, cut.from, cut.to),
    ),
  );
}

function leaks(history: History, cut: Span, until: number): Violation[] {
  return history.of('received').flatMap(({ event, data, node, t }) => {
    const { value } = data;
    const write = event === 'storeWritten' && typeof value === 'string' ? history.writeOf(value) : undefined;
    if (write === undefined || t >= until || write.t0 < cut.from || write.t1 > cut.to) return [];
    const receiver = history.of('began').find((began) => began.node === node);
    if (receiver === undefined || !isApart(history, cut, write.host, receiver.host)) return [];
    const what = `${node} received a write of another side at ${at(history, t)}, before a choice: ${describe(history, write)}`;
    return [{ rule: 'P4', what }];
  });
}
