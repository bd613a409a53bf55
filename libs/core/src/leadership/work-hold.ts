/** Which members have the option `holdWork` (R9). All nodes warn of it, so an operator learns from any one whether all of them hold. */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { isCounted } from '../node/past-incarnations.js';
import { RESOLVED_OPTIONS } from '../node/tokens.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';

const CODE = 'CLUSTER_WORK_HELD';
const REMEDY = 'Remove holdWork (CLUSTER_HOLD_WORK) when the data is right';
const NAMED_MAX = 5;

@Injectable()
export class WorkHold {
  private readonly incarnations = new Set<string>();
  /** Other roles do no such work anyway. */
  private readonly isOn: boolean;

  constructor(
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RESOLVED_OPTIONS) { holdWork, role }: ResolvedOptions,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(LocalNode) private readonly node: LocalNode,
  ) {
    this.isOn = holdWork && role === 'member';
    const space = entries.space('hold', {
      written: ({ node: { incarnation, name } }) => {
        this.incarnations.add(incarnation);
        this.raiseWarning(name);
      },
      deleted: ({ node: { incarnation } }) => void this.incarnations.delete(incarnation),
    });
    node.register('work hold', {
      bound: () => {
        if (!this.isOn) return;
        this.raiseWarning('this node');
        void attempt('announce that it holds its work', () => space.write('', null));
      },
    });
  }

  holdsWork(incarnation: string): boolean {
    return this.incarnations.has(incarnation);
  }

  /** The log names the first node, and the list of warnings follows all of them. */
  private raiseWarning(who: string): void {
    const scope = { holds: (): boolean => this.isOn || this.incarnations.size > 0 };
    this.warnings.raise(
      CODE,
      `${who} holds its work, so it starts no job, schedule or leader-only work. ${REMEDY}`,
      scope,
    );
    this.warnings.hold(CODE, () => this.describeHold(), scope);
  }

  private describeHold(): string {
    const [held, working]: [string[], string[]] = [[], []];
    const view = this.node.running?.plane.view();
    for (const { node } of view?.members.filter(isCounted) ?? []) {
      const isSelf = node.incarnation === view?.self.incarnation;
      ((isSelf ? this.isOn : this.holdsWork(node.incarnation)) ? held : working).push(node.name);
    }
    return working.length === 0
      ? `all nodes hold their work, so no job, schedule or leader-only work starts. ${REMEDY}`
      : `work is held on ${listNames(held)}, but still runs on ${listNames(working)}. Set holdWork (CLUSTER_HOLD_WORK) on all nodes, or on none`;
  }
}

function listNames(names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  return names.toSorted().slice(0, NAMED_MAX).join(', ') + more;
}
