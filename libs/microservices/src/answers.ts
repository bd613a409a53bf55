/** Turns the result of a handler into an answer of the bus. */
import type { WritePacket } from '@nestjs/microservices';
import type { Runtime } from '@nest-cluster/core/internal';
import {
  catchError,
  concat,
  defer,
  endWith,
  finalize,
  fromEvent,
  map,
  of,
  Subject,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs';

const END: WritePacket = { isDisposed: true };
/** A longer result is streamed, even if it is complete at once. */
const ONE_ANSWER_PACKETS = 2;

/** Most results are one value and their end. They get a plain answer, which saves the messages of a stream. */
export function streamedAnswer(
  result$: Observable<unknown>,
  signal: AbortSignal,
  runtime: Runtime,
): Promise<string | Observable<string>> {
  return new Promise((resolve, reject) => {
    const early: string[] = [];
    const later = new Subject<string>();
    const stream = (): void =>
      resolve(
        defer(() => concat(early.splice(0), later)).pipe(
          map((packet) => listOf([packet])),
          finalize(() => subscription.unsubscribe()),
        ),
      );
    const subscription = packetsOf(result$, signal)
      .pipe(tap({ error: reject }))
      .subscribe({
        next: (packet) => {
          if (later.observed) later.next(packet);
          else if (early.push(packet) === 1) runtime.turnEnd(stream);
        },
        error: later.error.bind(later),
        complete: () => {
          if (signal.aborted) return reject(signal.reason as Error);
          if (early.length <= ONE_ANSWER_PACKETS) resolve(listOf(early));
          later.complete();
        },
      });
  });
}

function packetsOf(result$: Observable<unknown>, signal: AbortSignal): Observable<string> {
  return result$.pipe(
    map((response): WritePacket => ({ response })),
    endWith(END),
    catchError((err: unknown) => of({ err, ...END })),
    map((packet) => JSON.stringify(packet)),
    takeUntil(fromEvent(signal, 'abort')),
  );
}

function listOf(packets: readonly string[]): string {
  // Nest's transports send the last value together with the end, and so a result of undefined is no value.
  const isVoid = packets.at(-2) === '{}' && packets.at(-1) === JSON.stringify(END);
  return `[${(isVoid ? [...packets.slice(0, -2), ...packets.slice(-1)] : packets).join()}]`;
}
