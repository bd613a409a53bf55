/**
 * Nodes from a file that the deployment keeps up to date (D1). Each discovery reads the file. No watcher is needed, and
 * it does not matter whether the file is written, replaced, or behind a link that changes, as in a ConfigMap.
 *
 * Failures: if the file is missing, empty or invalid, `discover` rejects, and the contact points of the last valid file
 * stay in use (D3). One invalid entry makes the file invalid, because it may be half written.
 */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { CONTROL_PORT, contactPoint, parseContactPoint, addressesIn } from '../../support/contact-point.js';
import { defineStrategy } from '../define-strategy.js';
import type { SettingReader } from '../../support/setting-reader.js';
import { isRecord, messageOf } from '../../support/unknown-value.js';
import { savedText } from '../../support/saved-text.js';
import { itemsOf } from '../../support/typed-value.js';

/** Options of `hostsFile()`. An option overrides its variable. */
export interface HostsFileOptions {
  /** Path of the file. `CLUSTER_HOSTS_FILE`, no default. */
  readonly path?: string;
}

/** Enough for ten thousand addresses. */
const FILE_BYTES_MAX = 1_024 * 1_024;

/** Start of a JSON array. A plain list can start with the bracket of an IPv6 address. */
const JSON_ARRAY = /^\s*\[\s*(?:["{\]]|$)/;

/**
 * Finds the nodes that a file lists, and reads it again for each discovery. It contains addresses separated by white
 * space or commas, with comments after `#`; or a JSON array of addresses, or of objects with `targets`, as for
 * Prometheus. An address without a port has this node's control port.
 */
export function hostsFile(options: HostsFileOptions = {}): StrategyDefinition {
  return defineStrategy(
    'file',
    (reader) => readSettings(reader, options),
    (path) => new HostsFileStrategy(path),
  );
}

class HostsFileStrategy implements ClusterStrategy {
  readonly listsAll = true;
  readonly name = 'file';
  private ownPort = CONTROL_PORT;

  constructor(private readonly path: string) {}

  start({ self }: StrategyContext): void {
    this.ownPort = self.port;
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    const text = textOf(await readBounded(this.path, signal), this.path);
    return entriesOf(text, this.path).map((entry) => {
      const found = typeof entry === 'string' ? parseContactPoint(entry, this.ownPort) : undefined;
      if (found === undefined)
        throw new Error(`${this.path} contains ${JSON.stringify(entry)}, which is not host:port`);
      return contactPoint(found.host, found.port);
    });
  }
}

/** A device or a growing file has more bytes than its size says, so the read has the limit too. */
async function readBounded(path: string, signal: AbortSignal): Promise<Uint8Array> {
  if ((await stat(path)).size <= FILE_BYTES_MAX) {
    const bytes = await buffer(createReadStream(path, { signal, end: FILE_BYTES_MAX }));
    if (bytes.length <= FILE_BYTES_MAX) return bytes;
  }
  throw new Error(`${path} is larger than 1 MiB, so it is no list of hosts`);
}

function textOf(bytes: Uint8Array, path: string): string {
  try {
    return savedText(bytes);
  } catch (cause) {
    throw new Error(`${path} cannot be read: ${messageOf(cause)}`, { cause });
  }
}

function entriesOf(text: string, path: string): readonly unknown[] {
  const content = text.replace(/^[ \t]*(?:#|\/\/|;|---).*/gm, '');
  if (JSON_ARRAY.test(content)) return parsed(content, path).flatMap(targetsOf);
  // `.hosts.erlang` has a full stop after each quoted host.
  const entries = addressesIn(itemsOf(content.replace(/#.*|\s\/\/.*|(?<=')\.[ \t]*$/gm, '')));
  if (entries.length === 0) throw new Error(`${path} lists no address`);
  return entries;
}

function parsed(text: string, path: string): readonly unknown[] {
  try {
    return JSON.parse(text.replace(/,(?=\s*[\]}])/g, '')) as readonly unknown[];
  } catch (error) {
    throw new Error(`${path} is not valid JSON: ${messageOf(error)}`, { cause: error });
  }
}

function targetsOf(item: unknown): unknown {
  return isRecord(item) ? item['targets'] : item;
}

function readSettings(reader: SettingReader, options: HostsFileOptions): string {
  reader.expect('file', options);
  const setting = { option: 'file.path', variable: 'CLUSTER_HOSTS_FILE', given: options.path };
  const rule = 'the path of a file with the addresses of the nodes';
  reader.require(setting, rule);
  return reader.text(setting, rule, (text) => text !== '', '');
}
