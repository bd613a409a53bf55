/** The replica of this node stays empty while another system keeps the entries. Only its links are reported. */
import type { StoreProviderListener } from '../backend/store-provider.js';

export function withoutEntries(listener: StoreProviderListener): StoreProviderListener {
  const ignore = (): void => undefined;
  return {
    isObserved: false,
    changed: ignore,
    missed: ignore,
    ready: ignore,
    dropped: ignore,
    lagging: ignore,
    conflict: ignore,
    recoveryChanged: ignore,
    partitionDetected: (partition) => listener.partitionDetected(partition),
    partitionHealed: (partition, report) => listener.partitionHealed(partition, report),
    connected: (node) => listener.connected(node),
    disconnected: (node) => listener.disconnected(node),
    rejected: (reason, detail, count) => listener.rejected(reason, detail, count),
    unreachable: (node, address, failure) => listener.unreachable(node, address, failure),
    otherCluster: (meeting) => listener.otherCluster?.(meeting),
    failed: (error) => listener.failed(error),
  };
}
