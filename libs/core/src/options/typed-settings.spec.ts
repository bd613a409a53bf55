/** Settings as people type and save them. */
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CA, NODE } from '../mesh/links/certificates.fixture.js';
import type { Environment } from '../backend/cluster-strategy.js';
import { savedText } from '../support/saved-text.js';
import { gossip, hostsFile, staticHosts } from '../strategies/index.js';
import type { ClusterOptions } from './cluster-options.js';
import { resolveOptions } from '../module/features.js';
import { secretsIn } from './secret-list.js';

const folder = mkdtempSync(join(tmpdir(), 'settings-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const FORMS: readonly [string, (text: string) => Buffer][] = [
  ['UTF-8', (text) => Buffer.from(text)],
  ['UTF-8 with a mark and CRLF', (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`)],
  ['CR', (text) => Buffer.from(text.replaceAll('\n', '\r'))],
  ['UTF-16', (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['UTF-16 BE', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['indented UTF-8', (text) => Buffer.from(text.replace(/^/gm, '  '))],
];
const [NEW, OLD, KEY] = ['k3J9xTq7Lm2Vw8Zr5Hn1', 'Bc6Yd4Fg0PsQ8uE2iA7o', 'ab'.repeat(32)];
const notesOf = (env: Environment, options: ClusterOptions = {}) => resolveOptions(options, env).notes;

describe.each(FORMS)('a file in %s', (_form, save) => {
  it('admits only what contains a whole secret', () => {
    const bytes = save(
      `# clé of the shop, rotated every year\n${NEW} # since May, for one year\n\n#retired-secret-0123456789\n"${OLD}"\n`,
    );
    expect(secretsIn(savedText(bytes), true)).toEqual([NEW, OLD]);
  });

  it('has a secret without its quotes', () => {
    expect(
      secretsIn(
        savedText(
          save(`"${NEW}"
`),
        ),
        true,
      ),
    ).toEqual([NEW]);
  });

  it.each([
    '# é\na:1\nb:2 # last\n',
    '["a:1",\n"b:2",]',
    '- a:1\n- "b:2"\n',
    'a 1\nb\t2\n',
    'a:1; b : 2',
    "'a:1'.\n'b:2'.\n",
  ])('lists hosts as %j', async (text) => {
    const strategy = hostsFile({ path: saved('hosts', save(text)) }).create({});
    expect(await strategy.discover(new AbortController().signal)).toEqual(['a:1', 'b:2']);
  });

  it('has certificates', () => {
    const env = {
      CLUSTER_TLS_CA_FILE: `"${saved('ca', save(CA))}"`,
      CLUSTER_TLS_CERT_FILE: saved('cert', save(NODE.cert)),
      CLUSTER_TLS_KEY_FILE: saved('key', save(NODE.key)),
    };
    expect(resolveOptions({}, env).security).toEqual({ kind: 'certificates', ca: CA, ...NODE });
  });
});

describe.each([
  ['Windows-1252', (text: string) => Buffer.from(`# clé\n${text}`, 'latin1'), 'not valid UTF-8'],
  ['UTF-16 without a mark', (text: string) => Buffer.from(text, 'utf16le'), 'a zero byte'],
  [
    'half of UTF-16',
    (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').subarray(0, -1),
    'not valid UTF-16',
  ],
])('a file in %s is refused with the cause', (_form, save, cause) => {
  it.each(['CLUSTER_SECRET_FILE', 'CLUSTER_TLS_CA_FILE'])('in %s', (variable) => {
    expect(() => notesOf({ [variable]: saved('file', save(KEY)) })).toThrow(
      new RegExp(`${cause}.*${variable}`),
    );
  });

  it('as a list of hosts', async () => {
    const strategy = hostsFile({ path: saved('hosts', save('a:1')) }).create({});
    await expect(strategy.discover(new AbortController().signal)).rejects.toThrow(cause);
  });
});

describe('secrets', () => {
  const UUIDS = ['3f2b8c1e-7a4d-4e9b-8c55-0d6f1a2b3c4d', '9a8b7c6d-5e4f-4a3b-9c2d-1e0f9a8b7c6d'];

  it.each([
    [`${NEW},${OLD}`, [NEW, OLD]],
    [`"${NEW}, ${OLD}"`, [NEW, OLD]],
    [`${KEY}\n${OLD}`, [KEY, OLD]],
    [UUIDS.join(), UUIDS],
    [`["${NEW},7"]`, [`${NEW},7`]],
    [`["hunter2","${KEY}"]`, ['hunter2', KEY]],
    ['hunter2,', ['hunter2']],
    [`#${NEW}`, [`#${NEW}`]],
    [`${KEY} # since May`, [KEY]],
    ['my # long passphrase', ['my # long passphrase']],
    [`-----BEGIN PRIVATE KEY-----\n${NEW}\n-----END PRIVATE KEY-----`, [NEW]],
  ])('in %j are %j', (text, secrets) => {
    expect(secretsIn(text)).toEqual(secrets);
  });

  it.each([
    'Vq7#mZp2xK9!fLw4Rt8$bNc3,h5Jd0sYe1',
    'correct-horse-battery,staple-donkey-charger',
    'Vq7mZp2xK9fLw4Rt,8bNc3h5Jd0sYe1aB',
    'Summer2024ShopCluster,Winter2025ShopCluster',
    `${NEW.repeat(3)}abcd\n${OLD.repeat(3)}efgh`,
    `${NEW},7`,
    `${NEW}${NEW}\n${OLD}`,
    `${NEW}\nQ==`,
    `hunter2,${KEY}`,
  ])('in %j are refused, with the two ways to write them', (text) => {
    for (const [env, options] of [
      [{ CLUSTER_SECRET: text }, {}],
      [{ CLUSTER_SECRET_FILE: saved('secret', text) }, {}],
      [{}, { secret: text }],
    ] as const) {
      expect(() => notesOf(env, options)).toThrow(/\["one,secret"\].*\["new","old"\]/);
      expect(() => notesOf(env, options)).not.toThrow(text.slice(0, 7));
    }
  });

  it.each([
    'Vq7!mZp2xK9!fLw4 #Rt8',
    'Tr0ub4dor-and-three #9f8!xQ',
    'Tr0ub4dor-and-three-x // 9f8!xQ',
    'Summer2024ShopCluster #1',
    'correct horse\n-- battery staple',
    '#9f8!xQ\nsecond-half',
    'first-half\n====',
  ])('in %j are refused, because what looks like a comment may belong to the password', (text) => {
    for (const env of [{ CLUSTER_SECRET: text }, { CLUSTER_SECRET_FILE: saved('secret', `${text}\n`) }]) {
      expect(() => notesOf(env)).toThrow(/\["the # secret"\].*\["secret"\]/);
      expect(() => notesOf(env)).not.toThrow(text.slice(0, 7));
    }
  });

  it.each(['[new,old]', `[${KEY}, ${KEY}]`])('in %j are refused as an array without its quotes', (text) => {
    expect(() => notesOf({ CLUSTER_SECRET: text })).toThrow(/a shell.*'\["new","old"\]'/);
  });

  it.each(['hex', 'base64', 'base64url'] as const)('may be any two keys of 32 bytes in %s', (encoding) => {
    for (let seed = 0; seed < 500; seed++) {
      const secrets = ['new', 'old'].map((name) => hash('sha256', name + seed, encoding));
      expect(secretsIn(secrets.join())).toEqual(secrets);
      const file = `# rotated in May\n${secrets.join('\n')}\n`;
      expect(secretsIn(file, true)).toEqual(secrets);
    }
  });

  it('are missing in a file with only a comment', () => {
    expect(() => notesOf({ CLUSTER_SECRET_FILE: saved('secret', '# put it here\n') })).toThrow(
      'only a comment',
    );
  });

  it.each([
    [{ secert: NEW }, {}],
    [{ tls: { key: NEW } }, {}],
    [{}, { CLUSTER_SECRET_FILE: NEW }],
    [{}, { CLUSTER_STORE: `redis://user:${NEW}@host` }],
  ])('stay out of the error for %j and %j', (options, env) => {
    const read = () => notesOf(env, options as ClusterOptions);
    expect(read).toThrow('cannot be used');
    expect(read).not.toThrow(NEW);
  });
});

describe('a variable', () => {
  it.each<[string, string[], object]>([
    [
      'LEASE_MS',
      ['2s', '"2000"', '2 000', '2_000 ms', '2e+03', '2000 # slow\r', '2.0 Sec'],
      { leadership: { leaseMs: 2_000 } },
    ],
    ['STORE_MAX_VALUE_BYTES', ['2Mi', '2 MiB', '2,097,152'], { store: { maxValueBytes: 2 ** 21 } }],
    ['MINORITY', ['Read_Only', "'readonly'"], { minority: 'read-only' }],
    ['WAIT_FOR_QUORUM', ['True', 'yes', '1', 'ON'], { waitForQuorum: true }],
    ['WAIT_FOR_QUORUM', ['0', 'No', '""'], { waitForQuorum: false }],
    ['BIND', ['[::1]'], { bind: '::1' }],
    ['STRATEGY', ['Gossip; EPMD'], { strategy: { name: 'gossip-epmd' } }],
    [
      'STORE_CONDITIONAL',
      ['a:*,b:*', 'a: b:', 'a:;b:', '["a:","b:"]', '"a:,b:"', '[a:, b:]'],
      { store: { conditional: ['a:', 'b:'] } },
    ],
  ])('CLUSTER_%s may be typed as %j', (name, texts, expected) => {
    for (const text of texts)
      expect(resolveOptions({}, { [`CLUSTER_${name}`]: text })).toMatchObject({ ...expected, notes: [] });
  });

  it.each(['1.500', '1,500'])('is refused as the ambiguous %s', (CLUSTER_LEASE_MS) => {
    expect(() => notesOf({ CLUSTER_LEASE_MS })).toThrow('ambiguous');
  });

  it.each(['\ufeff', '\n'])('may follow %j', (padding) => {
    expect(resolveOptions({}, { [`${padding}CLUSTER_SIZE`]: '3' })).toMatchObject({ size: 3, notes: [] });
  });

  it.each<[Environment, ClusterOptions, RegExp]>([
    [{ CLUSTER_SZIE: '3' }, {}, /^CLUSTER_SZIE .* mean CLUSTER_SIZE\?/],
    [{ cluster_size: '3' }, {}, /mean CLUSTER_SIZE\?/],
    [{ CLUSTER_STORE_ENGINE: 'redis' }, {}, /mean CLUSTER_STORE\?/],
    [{ LIBCLUSTER_KUBERNETES_SELECTOR: 'a=b' }, {}, /mean CLUSTER_KUBERNETES_SELECTOR\?/],
    [{ ERLANG_COOKIE: NEW }, {}, /CLUSTER_SECRET$/],
    [{ CLUSTER_REDIS_URL: 'redis://a' }, {}, /it is for redis/],
    [{ CLUSTER_SIZE: '1' }, { size: 3 }, /^CLUSTER_SIZE .* in code/],
    [{ CLUSTER_STRATEGY: 'dns' }, { strategy: gossip() }, /^CLUSTER_STRATEGY .* in code/],
    [{ CLUSTER_NAME: '"shop"' }, {}, /quotes/],
    [{}, { strategy: gossip({ prot: 1 } as object) }, /mean gossip.port\?/],
  ])('in %j is noted once', (env, options, note) => {
    expect(notesOf(env, options)).toEqual([expect.stringMatching(note)]);
  });

  it('is not noted if Kubernetes set it, or if code has the same value', () => {
    const links = {
      CLUSTER_API_PORT: 'tcp://10.0.0.1:80',
      CLUSTER_SERVICE_HOST: '10.0.0.1',
      CLUSTER_PORT_80_TCP_PROTO: 'tcp',
    };
    expect(notesOf({ ...links, CLUSTER_SIZE: '3' }, { size: 3 })).toEqual([]);
  });

  it('is known if the settings of any package name it', () => {
    const libs = join(__dirname, '../../..');
    const names = readdirSync(libs)
      .flatMap((lib) =>
        readdirSync(join(libs, lib, 'src'), { recursive: true }).map((file) =>
          join(libs, lib, 'src', String(file)),
        ),
      )
      .filter((path) => /(?<!read-)settings\.ts$/.test(path))
      .flatMap((path) => readFileSync(path, 'utf8').match(/CLUSTER_(?!OPTIONS)\w+[A-Z]\b/g) ?? []);
    expect(names.length).toBeGreaterThan(30);
    const notes = notesOf(Object.fromEntries(names.map((name) => [name, 'x'])), {
      strategy: staticHosts({ hosts: 'a' }),
    });
    expect(notes.filter((note) => note.includes('unknown'))).toEqual([]);
  });

  it.each<[Environment, string]>([
    [{ CLUSTER_HOSTS: 'a,b' }, 'static'],
    [{ CLUSTER_HOSTS: 'a,b', CLUSTER_GOSSIP_TTL: '2' }, 'static-gossip'],
    [{ CLUSTER_SIZE: '3', CLUSTER_NAMESPACE: 'a', CLUSTER_SERVICE: 'b' }, 'statefulset'],
    [{ CLUSTER_SERVICE: 'b' }, 'gossip'],
  ])('in %j selects %s', (env, name) => {
    const { strategy, notes } = resolveOptions({}, env);
    expect([strategy.name, notes.length > 0]).toEqual([name, name === 'gossip']);
  });

  it.each<[Environment, string[]]>([
    [{ CLUSTER_HOSTS: '127.0.0.1 127.0.0.2' }, ['127.0.0.1:7000', '127.0.0.2:7000']],
    [{ CLUSTER_HOSTS: '127.0.0.1,127.0.0.1:7000' }, ['127.0.0.1:45893', '127.0.0.1:7000']],
    [{ CLUSTER_HOSTS: '127.0.0.1', CLUSTER_ROLE: 'observer' }, ['127.0.0.1:45893']],
    [{ CLUSTER_HOSTS: '192.0.2.1' }, ['192.0.2.1:45893']],
  ])('CLUSTER_PORT=7000 and %j give the voters %j', async (env, voters) => {
    const strategy = staticHosts().create({ ...env, CLUSTER_PORT: '7000' });
    await strategy.identity?.();
    expect(strategy.voters?.()).toEqual(voters);
  });
});
