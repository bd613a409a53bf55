/** C9: with an engine, both sides of a cut can write job records. Only the side of the leader may go on starting ticks. */
import { hasSeat, isUp, listFromText, mayStandIn, mayStartTicks } from '@nest-cluster/protocol';
import { resize, type Act } from './acts.js';
import type { DeployNode } from './deploy-node.js';
import type { Platform } from './platform.js';

const POLL_MS = 500;
/** Time in which a node notices a cut, and a leader without its voters steps down, in milliseconds. */
const NOTICED_MS = 12_000;

export function watchTickRights(platform: Platform, isAllowed: typeof mayStandIn = mayStandIn): void {
  const { world } = platform;
  let rivalSince = new Map<DeployNode, number>();

  function isRival({ process, status, lease }: DeployNode, leader: DeployNode): boolean {
    if (!world.conditions.isCut(process.host.index, leader.process.host.index)) return false;
    if (!lease?.reachesEngine) return false;
    const view = process.view();
    return isAllowed(
      { ...view, hasJoined: status.isReady },
      view.members.filter((member) => isUp(member) && member.status !== 'suspect').length,
    );
  }

  function poll(): void {
    const { now } = world.scheduler;
    const leader = platform.nodes.find((node) => node.leads() && node.isReady);
    const rivals = leader ? platform.nodes.filter((node) => isRival(node, leader)) : [];
    rivalSince = new Map(rivals.map((node) => [node, rivalSince.get(node) ?? now]));
    for (const [{ name, process }, since] of rivalSince) {
      // A cut may end and begin again between two polls, and the nodes must then notice it anew.
      const cutAt = leader ? world.conditions.findCutStart(process.host.index, leader.process.host.index) : 0;
      if (now > Math.max(since, cutAt) + NOTICED_MS)
        world.violate('C9', `${name} may start ticks, although ${leader?.name} leads behind a cut`);
    }
    world.scheduler.in(POLL_MS, poll);
  }

  poll();
}

/** The engine may give its lease to a node that most voters cannot reach. The network and the engine's record decide here, not a view. */
export function watchHolderRights(platform: Platform, isAllowed: typeof mayStartTicks = mayStartTicks): void {
  const { world } = platform;
  let outnumberedSince = new Map<DeployNode, number>();

  function isOutnumbered({ process: { host } }: DeployNode): boolean {
    const voters = listFromText(platform.context.engine.register.state().lease?.voters)?.voters ?? [];
    const behindCut = platform.nodes.filter(
      ({ process }) =>
        hasSeat(voters, process.info.incarnation) && world.conditions.isCut(host.index, process.host.index),
    );
    return behindCut.length > voters.length / 2;
  }

  function poll(): void {
    const { now } = world.scheduler;
    const outnumbered = platform.nodes.filter(isOutnumbered);
    outnumberedSince = new Map(outnumbered.map((node) => [node, outnumberedSince.get(node) ?? now]));
    for (const [node, since] of outnumberedSince) {
      const mayStart = node.leads() && isAllowed({ ...node.process.view(), hasJoined: node.status.isReady });
      if (mayStart && now > since + NOTICED_MS)
        world.violate(
          'C9',
          `${node.name} may start ticks with the lease, although most voters are behind a cut`,
        );
    }
    world.scheduler.in(POLL_MS, poll);
  }

  poll();
}

export const LEASE_BEHIND_CUT: Act = {
  name: 'leaseBehindCut',
  harm: 'cut',
  applies: ({ deployment }) => deployment.hasEngine,
  *run(platform) {
    yield* resize(platform, 3);
    yield 3_000;
    const lonely = platform.nodes.filter((node) => !node.leads()).slice(0, 1);
    platform.isolate(lonely);
    yield NOTICED_MS;
    for (let round = 0; round < 10; round++) {
      platform.nodes.find((node) => node.leads() && !lonely.includes(node))?.stepDown();
      yield 1_500;
    }
  },
};
