/** Forwards what the replica reports to the application's listener. */
import type { StoreProviderListener } from '../../backend/store-provider.js';
import { applicationChange } from './application-values.js';
import type { ReplicaNews } from './replica-driver.js';

type Forwarded = Extract<
  ReplicaNews,
  {
    type:
      | 'change'
      | 'missed'
      | 'outdated'
      | 'otherCluster'
      | 'dropped'
      | 'connected'
      | 'disconnected'
      | 'conflict'
      | 'partitionDetected'
      | 'partitionHealed';
  }
>;

export function forward(effect: Forwarded, listener: StoreProviderListener): void {
  switch (effect.type) {
    case 'change':
      return listener.changed(applicationChange(effect.change));
    case 'missed':
      return listener.missed(effect.count);
    case 'outdated':
      return listener.diskOutdated?.(effect.entries);
    case 'otherCluster':
      return listener.otherCluster?.(effect);
    case 'dropped':
      return listener.dropped(effect.dropped.total, effect.dropped.entries.length);
    case 'connected':
      return listener.connected(effect.node);
    case 'disconnected':
      return listener.disconnected(effect.node);
    case 'conflict':
      return listener.conflict(effect.key, effect.siblings, effect.threw);
    case 'partitionDetected':
      return listener.partitionDetected(effect.partition);
    case 'partitionHealed':
      return listener.partitionHealed(effect.partition, effect.report);
  }
}
