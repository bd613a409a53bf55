// Processes that print how many members they see. Measures the time until all agree, and what they cost while nothing happens.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { processMicros } from '../processor-time.mjs';

/**
 * `readLine` returns what a line of the program says about its node. By default, a line has the name of a field and its value.
 *
 * @typedef {{ program: string, args: string[], env?: object, readLine?: (line: string) => Record<string, string> }} Command
 */

const WAIT_MS = 30_000;

/** @type {(line: string) => Record<string, string>} */
const readField = (line) => Object.fromEntries([line.split(' ')]);

/** The nodes did not agree in time. */
export class NoAgreementError extends Error {}

export class Group {
  #nodes = [];
  #reports = new Map();
  #changed = () => undefined;

  /** @param commandOf the program, arguments and environment of the node with this index */
  constructor(commandOf, size) {
    this.commandOf = commandOf;
    for (let index = 0; index < size; index++) this.start(index);
  }

  /** Ends all processes after the work. */
  static async using(commandOf, size, work) {
    const group = new Group(commandOf, size);
    try {
      return await work(group);
    } finally {
      group.kill();
    }
  }

  /** Number of lines that all nodes have printed about `members` or `leader`. */
  reports(name) {
    return this.#reports.get(name) ?? 0;
  }

  start(index) {
    const { program, args, env, readLine = readField } = this.commandOf(index);
    const stdio = ['ignore', 'pipe', 'inherit'];
    const node = { index, child: spawn(program, args, { env: { ...process.env, ...env }, stdio }) };
    createInterface(node.child.stdout).on('line', (line) => {
      for (const [name, value] of Object.entries(readLine(line))) {
        node[name] = value;
        this.#reports.set(name, this.reports(name) + 1);
      }
      this.#changed();
    });
    this.#nodes.push(node);
  }

  find(isChosen) {
    return this.#nodes.find(isChosen);
  }

  get nodes() {
    return this.#nodes;
  }

  get first() {
    return this.#nodes[0];
  }

  /** Sends the signal to one node, which ends it or stops it. Returns the time until all others satisfy `holds`, in milliseconds. */
  async end(isChosen, signal, holds, waitMs = WAIT_MS) {
    const node = this.find(isChosen);
    this.#nodes = this.#nodes.filter((other) => other !== node);
    const ended = once(node.child, 'exit');
    const known = this.until(holds, waitMs);
    node.child.kill(signal);
    try {
      return await known;
    } finally {
      // Its successor needs its ports and files.
      const timer = setTimeout(() => node.child.kill('SIGKILL'), signal === 'SIGSTOP' ? 0 : WAIT_MS);
      await ended;
      clearTimeout(timer);
    }
  }

  /** Time until all satisfy it, in milliseconds. */
  until(holds, waitMs = WAIT_MS) {
    const began = performance.now();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new NoAgreementError(`${holds} did not hold`)), waitMs);
      this.#changed = () => {
        if (!this.#nodes.every(holds)) return;
        clearTimeout(timer);
        this.#changed = () => undefined;
        resolve(performance.now() - began);
      };
      this.#changed();
    });
  }

  /** Processor time and bytes on the loopback interface per node, in milliseconds and bytes per second. */
  async idle(ms) {
    const before = this.#costs();
    await new Promise((resolve) => setTimeout(resolve, ms));
    const after = this.#costs();
    const perSecond = (name) => ((after[name] - before[name]) * 1_000) / ms / this.#nodes.length;
    return { cpuMs: perSecond('cpuMs'), bytes: perSecond('bytes') };
  }

  kill() {
    for (const { child } of this.#nodes) child.kill('SIGKILL');
    this.#nodes = [];
  }

  #costs() {
    const cpu = this.#nodes.map(({ child }) => cpuMs(child.pid));
    return { cpuMs: cpu.reduce((sum, one) => sum + one, 0), bytes: loopbackBytes() };
  }
}

export const cpuMs = (pid) => processMicros(pid) / 1_000;

export function loopbackBytes() {
  const [, counters] = /^\s*lo:(.*)$/m.exec(readFileSync('/proc/net/dev', 'utf8'));
  return Number(counters.trim().split(/\s+/)[0]);
}
