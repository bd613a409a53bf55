/**
 * Finds out that the engine has lost schedules or their runs (Q11), although no node has a copy to compare with. Each node has a row whose
 * revision counts its batches, and writes it last in each of them. An engine loses its latest writes first.
 */
import type { ScheduleWrite } from '../../../backend/schedule-index.js';

/** The handler of these rows. The handler of a real schedule is never empty. */
export const WITNESSES = '';
/** The time in the row moves in steps of this many milliseconds, so that most writes change no index of the engine. */
const STEP_MS = 60_000;

export class WriteWitness {
  private readonly id: string;
  private sent = 0;
  private stored: number | undefined;
  /** A smaller revision means that the engine has lost a write which matters. */
  private needed = 0;
  private isPending = false;

  constructor(
    name: string,
    private readonly reportLoss: () => void,
  ) {
    this.id = `${WITNESSES}/${name}`;
  }

  get isInUse(): boolean {
    return this.isPending || this.needed > 0;
  }

  /** Notes that schedules are being written, so the loss of the next revision must be reported. */
  noteSchedules(): void {
    this.isPending = true;
  }

  nextWrite(now: number): ScheduleWrite {
    const row = {
      revision: ++this.sent,
      state: 'waiting',
      dueAt: now - (now % STEP_MS),
      isFailing: false,
    } as const;
    return { id: this.id, expected: this.stored, row: { ...row, bytes: Buffer.of() } };
  }

  noteWritten(): void {
    this.stored = this.sent;
    if (this.isPending) this.needed = this.sent;
    this.isPending = false;
  }

  noteConflict(revision: number | undefined): void {
    this.stored = revision;
    if ((revision ?? 0) >= this.needed) return;
    this.needed = revision ?? 0;
    this.reportLoss();
  }
}
