/** A node listens on two ports. An error of either says which one it is, and which variable changes it. */
import { ClusterError } from '@nest-cluster/protocol';

const PORTS = { control: 'CLUSTER_PORT', data: 'CLUSTER_DATA_PORT' } as const;
const SCRIPT_ADVICE = 'A script beside a running server needs CLUSTER_ROLE=client';

export async function namePort<T>(plane: keyof typeof PORTS, listening: Promise<T>): Promise<T> {
  try {
    return await listening;
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== 'CLUSTER_BIND_FAILED') throw error;
    throw new ClusterError(
      error.code,
      `${plane} port (${PORTS[plane]}): ${error.message}. ${SCRIPT_ADVICE}`,
      { cause: error },
    );
  }
}
