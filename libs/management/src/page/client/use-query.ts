/** Keeps something that a view reads from the node current, for as long as the view is shown. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { usePage } from './page-state.js';
import { Poller } from './poller.js';

/** Usual pause between two requests, and that after an error, in milliseconds. */
export const POLL_MS = 2_000;

interface Result<Data> {
  /** The last answer for this key. */
  readonly data?: Data | undefined;
  /** Set while the last request has failed. */
  readonly error?: string;
}

export interface Query<Data> extends Result<Data> {
  /** The last answer for any key, so that a control stays in place while the next one is read. */
  readonly last: Data | undefined;
  readonly reload: () => void;
  /** Takes a newer answer than those of the requests under way. */
  readonly replace: (data: Data) => void;
}

interface Pace {
  /** Gets the duration of a request, and gives the pause after it. */
  readonly pauseOf?: (tookMs: number) => number;
  /** It is read from the node's copy of the store, which works outside of the cluster too. The caller follows the events, and reloads it. */
  readonly isOfStore?: boolean;
}

/** @param key names what `read` asks for; undefined to read nothing */
export function useQuery<Data>(
  key: string | undefined,
  read: (previous: Data | undefined) => Promise<Data>,
  { isOfStore = false, pauseOf = () => (isOfStore ? Infinity : POLL_MS) }: Pace = {},
): Query<Data> {
  const page = usePage();
  const [result, setResult] = useState<Result<Data> & { readonly key?: string }>({});
  const { data, error }: Result<Data> = key !== undefined && result.key === key ? result : {};
  const kept = useRef<{ version: number; poller?: Poller; last?: Data }>({ version: 0 }).current;
  // A request that begins later uses the functions of the latest rendering.
  const own = Object.assign(kept, { key, read: () => read(data), pauseOf, last: data ?? kept.last });

  useLayoutEffect(() => {
    if (key === undefined) return undefined;
    const poller = (own.poller = new Poller(async () => {
      if (page.refusal || (isOfStore ? page.standing === 'gone' : page.standing !== 'member')) return POLL_MS;
      const [version, begunAt] = [own.version, performance.now()];
      const next: Result<Data> = await own.read().then(
        (found) => ({ data: found }),
        (cause: unknown) => ({ error: String(cause) }),
      );
      if (version === own.version)
        setResult((before) => ({ key, data: before.key === key ? before.data : undefined, ...next }));
      return next.error === undefined ? own.pauseOf(performance.now() - begunAt) : POLL_MS;
    }));
    return () => {
      poller.stop();
      own.version++;
      setResult({});
    };
  }, [key]);
  useLayoutEffect(() => own.poller?.askNow(), [key, page.epoch, isOfStore || page.actions]);

  const replace = (newer: Data): void => {
    if (key !== own.key) return;
    own.version++;
    setResult({ key, data: newer });
  };
  return { data, error, last: own.last, reload: () => own.poller?.askNow(), replace };
}

/** Like `useState`, but it begins again whenever the key changes. */
export function useStateOf<Value>(key: string, first: Value): readonly [Value, (value: Value) => void] {
  const [, render] = useState({});
  const kept = useRef({ key, value: first });
  if (kept.current.key !== key) kept.current = { key, value: first };
  const state = kept.current;
  const change = (value: Value): void => {
    state.value = value;
    render({});
  };
  return [state.value, change];
}
