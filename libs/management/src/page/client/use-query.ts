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

/**
 * @param key names what `read` asks for; undefined to read nothing
 * @param pauseOf gets the duration of a request, and gives the pause after it
 * @param isOfCopy the node can answer from its own copy, although it is outside of the cluster
 */
export function useQuery<Data>(
  key: string | undefined,
  read: (previous: Data | undefined) => Promise<Data>,
  pauseOf: (tookMs: number) => number = () => POLL_MS,
  isOfCopy = false,
): Query<Data> {
  const page = usePage();
  const [result, setResult] = useState<Result<Data> & { readonly key?: string }>({});
  const own = useRef<{
    read: () => Promise<Data>;
    pauseOf: typeof pauseOf;
    version: number;
    poller?: Poller;
    last?: Data;
  }>({ read: () => read(undefined), pauseOf, version: 0 }).current;
  const { data, error }: Result<Data> = key !== undefined && result.key === key ? result : {};
  Object.assign(own, { read: () => read(data), pauseOf, last: data ?? own.last });

  useLayoutEffect(() => {
    if (key === undefined) return undefined;
    const poller = (own.poller = new Poller(async () => {
      if (page.refusal || (isOfCopy ? page.standing === 'gone' : page.standing !== 'member')) return POLL_MS;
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
  useLayoutEffect(() => own.poller?.askNow(), [key, page.epoch]);

  const replace = (newer: Data): void => {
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
