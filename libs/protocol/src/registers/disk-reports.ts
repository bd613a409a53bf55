/** Reports to the election and the store of this node what the disks allow: one effect for each change (R2, R3). */
import { directoryOf } from '../directory.js';
import type { DiskStanding } from '../machine.js';
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';

export class DiskReports {
  private causes: readonly unknown[] = [];
  private standing = '';
  private holders: string | undefined;

  constructor(private readonly context: RegisterContext) {}

  /** `isLed`: this node decides, or follows the current leader. */
  review(isLed: boolean): void {
    const { context } = this;
    const { disk, roster, seats, peers, config } = context;
    if (disk === undefined && this.standing === '' && !roster.isBinding) return;
    // A step opens or closes one link at most.
    const causes = [
      isLed,
      peers.size,
      roster.groups,
      roster.isWaived,
      roster.loaded.size,
      seats.list,
      seats.mayBeOld,
      disk?.tokenLimit,
      disk?.isFailed,
    ];
    if (causes.every((cause, at) => cause === this.causes[at])) return;
    this.causes = causes;
    roster.review();
    const standing: DiskStanding = {
      tokenMin: disk?.tokenMin ?? 0,
      tokenLimit: disk?.tokenLimit ?? Infinity,
      hasRoster: roster.isBinding,
      resumes: roster.resumes,
      missing: roster.isWaived ? [] : roster.missing,
    };
    const text = JSON.stringify(standing);
    if (text !== this.standing) context.emit({ type: 'disks', standing });
    this.standing = text;
    if (disk === undefined || config.list === undefined) return;
    const nodes = this.holdersNow(isLed);
    if (nodes?.join() !== this.holders) context.emit({ type: 'holders', nodes });
    this.holders = nodes?.join();
  }

  /** Only a leader's roster is certain to be the last one. A cluster without any candidate has neither. */
  private holdersNow(isLed: boolean): readonly Incarnation[] | undefined {
    const { roster, config, peers, disk } = this.context;
    const mayBeLed =
      roster.isBinding ||
      config.list?.engineLeaseMs !== undefined ||
      [config.self, ...peers.values()].some(({ priority }) => priority > Number.MIN_SAFE_INTEGER);
    // Failed disks elect no leader, and must still serve reads (R5).
    const awaitsLeader = mayBeLed && !isLed && !(disk?.isFailed && roster.isBinding);
    if (awaitsLeader || roster.missing.length > 0) return undefined;
    return roster.present.filter((node) => directoryOf(node) !== undefined);
  }
}
