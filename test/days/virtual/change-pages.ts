/** PostgreSQL and Redis give changes in pages, which leave out each version that they overwrite. The engine in memory sends them all. */
import type { EngineConnection, EngineSpace } from '@nest-cluster/core';
import { RULE_PREFIX } from '../story/notes.js';
import type { EventLoop } from './event-loop.js';

type Follow = EngineSpace['follow'];
type Change = Parameters<Parameters<Follow>[1]>[0];

/** A change of a rule begins a page, which has all changes of the next `pageMs`. */
export function readInPages(connection: EngineConnection, loop: EventLoop, pageMs: number): EngineConnection {
  if (pageMs === 0) return connection;
  const space: EngineConnection['space'] = (name) => {
    const inner = connection.space(name);
    return name === 'store'
      ? { ...inner, follow: followInPages(inner.follow.bind(inner), loop, pageMs) }
      : inner;
  };
  return { ...connection, space };
}

function followInPages(follow: Follow, loop: EventLoop, pageMs: number): Follow {
  return (after, changed, signal) => {
    const page: Change[] = [];
    let cancel: (() => void) | undefined;
    const deliverPage = (): void => {
      const changes = page.splice(0);
      const isOverwritten = ({ key }: Change, at: number): boolean =>
        key.startsWith(RULE_PREFIX) && changes.findLastIndex((later) => later.key === key) > at;
      for (const change of changes.filter((each, at) => !isOverwritten(each, at))) changed(change);
    };
    const take = (change: Change): void => {
      if (page.length === 0 && !change.key.startsWith(RULE_PREFIX)) return changed(change);
      if (page.push(change) === 1) cancel = loop.runtime.after(pageMs, deliverPage);
    };
    return follow(after, take, signal).finally(() => cancel?.());
  };
}
