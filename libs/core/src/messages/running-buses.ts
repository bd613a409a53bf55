/** Finds the bus for an object that Nest creates without injection, such as a client of `ClientsModule`. */
import { ClusterError } from '@nest-cluster/protocol';
import type { ClusterBus } from './cluster-bus.js';

export class RunningBuses<Bus extends object> {
  private readonly running = new Set<Bus>();
  private readonly providers = new WeakMap<Bus, WeakSet<object>>();
  private readonly owned = new WeakSet<object>();

  set(bus: Bus, isRunning: boolean): void {
    if (isRunning) this.running.add(bus);
    else this.running.delete(bus);
  }

  /** The application of this bus has this provider. Applications of one process may share a provider. */
  own(bus: Bus, provider: object): void {
    this.owned.add(provider);
    this.providers.getOrInsert(bus, new WeakSet()).add(provider);
  }

  /** An object that is no provider belongs to the only application of the process. */
  of(user: object): Bus {
    const isOwned = this.owned.has(user);
    const [bus, second] = [...this.running].filter((one) => !isOwned || this.providers.get(one)?.has(user));
    if (bus === undefined)
      throw new ClusterError(
        'CLUSTER_NOT_STARTED',
        'the application has not started, has stopped, or does not import ClusterModule',
      );
    if (isOwned || second === undefined) return bus;
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `this process runs several nodes; make the ${user.constructor.name} a provider of one of them`,
    );
  }
}

export const RUNNING_BUSES = new RunningBuses<ClusterBus>();
