/**
 * The nodes of one cluster that this user runs on this host, as empty files in a folder. Each node adds its own file before it reads
 * the others, so of two nodes that start at once, at least one sees the other. A file is removed only by its node, or after its
 * process has ended. So a paused process stays in the list.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ContactPoint } from '../../backend/cluster-strategy.js';

const ENTRY = /^(\w+)-(\w+)-([1-9]\d*)-([0-9a-f]+)$/;

export class ProcessList {
  private readonly host = hashOf(identifyHost());
  private readonly cluster: string;
  private readonly ownFile: string;

  constructor(
    private readonly folder: string,
    cluster: string,
    address: ContactPoint,
  ) {
    this.cluster = hashOf(cluster);
    this.ownFile = join(
      folder,
      [this.host, this.cluster, process.pid, Buffer.from(address).toString('hex')].join('-'),
    );
  }

  /** Adds this node each time, because a cleaner of caches may have emptied the folder. */
  addAndRead(): ContactPoint[] {
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    writeFileSync(this.ownFile, '');
    const addresses: ContactPoint[] = [];
    for (const name of readdirSync(this.folder)) {
      const [, host, cluster, pid, address = ''] = ENTRY.exec(name) ?? [];
      if (host !== this.host) continue;
      if (!isRunning(Number(pid))) rmSync(join(this.folder, name), { force: true });
      else if (cluster === this.cluster) addresses.push(Buffer.from(address, 'hex').toString());
    }
    return addresses;
  }

  remove(): void {
    rmSync(this.ownFile, { force: true });
  }
}

/** Containers and machines may share a home directory. Their ports and process ids mean nothing here. */
function identifyHost(): string {
  try {
    const namespaces = ['net', 'pid'].map((name) => readlinkSync(`/proc/self/ns/${name}`));
    return [readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'), ...namespaces].join();
  } catch {
    // Only Linux has these files. The host name is no substitute: that of a laptop changes with its network.
    return process.platform;
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
