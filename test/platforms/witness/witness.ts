/** The test's end of the relay: it sends requests from inside the platform, and keeps the notes of all processes. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Beat, Note } from '../application/notes.js';
import { waitFor } from '../wait.js';
import type { Answer, Order, Report } from './relay.js';

/** A process counts as running for this long after its last beat. */
const SILENCE_MS = 2_000;

export type NodeState = Note & Beat;

export class Witness {
  readonly notes: Note[] = [];
  private readonly numbers = new Set<string>();
  private readonly beats = new Map<string, { readonly beat: NodeState; readonly heardAt: number }>();
  private readonly waiting = new Map<number, (answer: Answer) => void>();
  private lastId = 0;
  private isListening = false;
  private hasEnded = false;
  private errors = '';

  private constructor(private readonly relay: ChildProcessWithoutNullStreams) {
    createInterface({ input: relay.stdout }).on('line', (line) =>
      this.takeReport(JSON.parse(line) as Report),
    );
    relay.stderr.on('data', (data: Buffer) => (this.errors = (this.errors + data.toString()).slice(-2_000)));
    relay.stdin.on('error', () => undefined);
    relay.on('close', () => {
      this.hasEnded = true;
      for (const resolve of this.waiting.values()) resolve({ status: 'the witness has ended', body: '' });
    });
  }

  /** `launch` runs a command in a container that the nodes reach as `witness`. */
  static async start(
    launch: (command: readonly string[]) => ChildProcessWithoutNullStreams,
  ): Promise<Witness> {
    const source = readFileSync(new URL('relay.js', import.meta.url), 'utf8');
    const witness = new Witness(launch(['node', '--input-type=module', '--eval', source]));
    await waitFor('the witness listens', () => witness.isListening || witness.hasEnded);
    if (witness.hasEnded) throw new Error(`The witness did not start: ${witness.errors}`);
    return witness;
  }

  /** The last beat of each running process. */
  listNodes(): NodeState[] {
    return [...this.beats.values()]
      .filter(({ heardAt }) => Date.now() - heardAt < SILENCE_MS)
      .map(({ beat }) => beat);
  }

  sendRequest(method: 'GET' | 'POST', url: string): Promise<Answer> {
    if (this.hasEnded) return Promise.resolve({ status: 'the witness has ended', body: '' });
    const id = ++this.lastId;
    this.sendOrder({ type: 'request', id, method, url });
    return new Promise((resolve) => this.waiting.set(id, resolve));
  }

  /** While this is on, new processes do not finish loading. */
  holdLoading(isHolding: boolean): void {
    this.sendOrder({ type: 'hold', isHolding });
  }

  stop(): void {
    this.relay.stdin.end();
  }

  private sendOrder(order: Order): void {
    this.relay.stdin.write(`${JSON.stringify(order)}\n`);
  }

  private takeReport(report: Report): void {
    if (report.type === 'listening') this.isListening = true;
    else if (report.type === 'note') this.takeNote(report.note);
    else {
      this.waiting.get(report.id)?.(report.answer);
      this.waiting.delete(report.id);
    }
  }

  private takeNote(note: Note): void {
    const key = `${note.process} ${note.number}`;
    if (this.numbers.has(key)) return;
    this.numbers.add(key);
    this.notes.push(note);
    if (note.type === 'beat' && note.number > (this.beats.get(note.process)?.beat.number ?? -1))
      this.beats.set(note.process, { beat: note, heardAt: Date.now() });
  }
}
