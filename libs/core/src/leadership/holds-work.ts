/** The reason of each refusal on a node that holds its work. The bus needs it without loading Nest. */
export const HOLDS_WORK = 'this node does no leader work while it has holdWork (CLUSTER_HOLD_WORK)';
