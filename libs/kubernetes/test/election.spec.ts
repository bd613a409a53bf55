/** An election by a Lease with random faults, with the complete provider over HTTPS (L1, L3, L6). */
import { Logger } from '@nestjs/common';
import { leaseTiming } from '@nest-cluster/core/internal';
import { type FakeKubernetes, type StoredObject } from '@nest-cluster/testing';
import { LeaseElection } from '../../../test/simulator/leases/index.js';
import { HttpsEnvironment } from '../src/lease/election/https-environment.fixture.js';

/** Requests over HTTPS take real time: about a minute for each hour on a busy machine. */
const HTTPS_MS = 900_000;
const timing = leaseTiming(10_000);
const HTTPS_TIMEOUT_MS = 300_000;

/** @param spoil breaks a rule on the server, to verify that the checks detect it */
async function overHttps(seed: number, spoil?: (server: FakeKubernetes) => void): Promise<LeaseElection> {
  const environments: HttpsEnvironment[] = [];
  const election = new LeaseElection({ seed, timing, candidates: 3 }, (each) => {
    const environment = new HttpsEnvironment(each);
    environments.push(environment);
    return environment;
  });
  try {
    for (const environment of environments) {
      spoil?.(environment.server);
      await environment.open();
    }
    return await election.run(HTTPS_MS);
  } finally {
    for (const environment of environments) await environment.close();
  }
}

/** A server without compare-and-swap: it accepts every write. */
function unchecked({ store }: FakeKubernetes): void {
  const replace = store.replace.bind(store);
  store.replace = (collection, name, body) => {
    const [current] = store.list(collection);
    const { metadata, ...rest } = body as StoredObject;
    return replace(collection, name, { ...rest, metadata: { ...metadata, ...versionOf(current) } });
  };
  const create = store.create.bind(store);
  store.create = (collection, body) => {
    const [current] = store.list(collection);
    if (!current) return create(collection, body);
    return store.replace(collection, current.metadata.name, body);
  };
}

const versionOf = (object: StoredObject | undefined) =>
  object && { uid: object.metadata.uid, resourceVersion: object.metadata.resourceVersion };

beforeAll(() => Logger.overrideLogger(false));
afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

describe('a quarter of an hour with faults', () => {
  it(
    'has at most one leader, growing tokens, and a leader whenever there is no fault',
    async () => {
      const { violations, tokens, leaderlessMs } = await overHttps(1);
      expect(violations).toEqual([]);
      expect(tokens.length).toBeGreaterThan(5);
      expect(leaderlessMs).toBeLessThan(HTTPS_MS / 3);
    },
    HTTPS_TIMEOUT_MS,
  );

  it(
    'violates a rule with a server without compare-and-swap',
    async () => {
      let found = false;
      for (let seed = 0; seed < 10 && !found; seed++)
        found = /: L[13]:/.test((await overHttps(seed, unchecked)).violations.join());
      expect(found).toBe(true);
    },
    HTTPS_TIMEOUT_MS,
  );
});
