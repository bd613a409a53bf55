/** Whether the node of this page can speak for the cluster. If it cannot, each view says so, and the lists of facts are hidden. */
import type { ClusterResponse } from '@nest-cluster/management/internal';
import { part, setText, show } from './dom.js';

export type Standing = 'member' | 'joining' | 'left' | 'gone';

const WORDS = { joining: 'is still joining', left: 'has left', gone: 'does not answer' } as const;

export function standingOf({ member, joining }: ClusterResponse): Standing {
  return member ? (joining ? 'joining' : 'member') : 'left';
}

/** Call it after the overview is drawn, because it replaces the state that the node has reported. */
export function drawStanding(standing: Standing, cluster: ClusterResponse | undefined): void {
  document.body.classList.toggle('outside', standing !== 'member');
  show(part('standing'), standing !== 'member');
  if (standing === 'member') return;
  const node = `${cluster?.self ?? 'The node'} ${WORDS[standing]}`;
  document.title = `? ${cluster?.cluster ?? 'Cluster'} – ${node}`;
  setText(part('standing'), `${node}, so this page does not know the present state of the cluster.`);
  setText(part('state-words'), node);
  if (standing !== 'gone') return;
  for (const id of ['overview', 'health']) part(id).setAttribute('data-state', 'red');
  const texts = { health: '? unknown', 'state-sign': '?', state: 'unknown', 'state-since': '' };
  for (const [id, text] of Object.entries(texts)) setText(part(id), text);
}
