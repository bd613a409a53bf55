import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CA, NODE, OTHER_CA, STRANGER } from '../mesh/links/certificates.fixture.js';
import { resolveOptions } from '../module/features.js';

const CONTENT = 'dGhpcyBmaWxlIGlzIGEgc2VjcmV0';
const broken = (type: string) => `-----BEGIN ${type}-----\n${CONTENT}\n-----END ${type}-----\n`;

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'certificates-'))));
afterEach(() => rmSync(folder, { recursive: true }));

function start(contents: { readonly ca?: string; readonly cert?: string; readonly key?: string }): string {
  const env: Record<string, string> = {};
  for (const [name, text] of Object.entries({ ca: CA, ...NODE, ...contents })) {
    const path = join(folder, name);
    writeFileSync(path, text);
    env[`CLUSTER_TLS_${name.toUpperCase()}_FILE`] = path;
  }
  try {
    resolveOptions({}, env);
    return 'starts';
  } catch (error) {
    return String(error);
  }
}

describe('certificates in files', () => {
  it.each([
    ['ca', 'no PEM', CONTENT],
    ['ca', 'a broken certificate', broken('CERTIFICATE')],
    ['ca', 'a broken certificate after a valid one', `${CA}\n${broken('CERTIFICATE')}`],
    ['ca', 'half of a certificate', CA.slice(0, 200)],
    ['cert', 'no PEM', CONTENT],
    ['cert', 'a broken certificate', broken('CERTIFICATE')],
    ['cert', 'a private key', NODE.key],
    ['key', 'no PEM', CONTENT],
    ['key', 'a broken key', broken('PRIVATE KEY')],
    ['key', 'the key of another certificate', STRANGER.key],
  ])('are reported by path, without their content, if the file for %s contains %s', (name, _what, text) => {
    const error = start({ [name]: text });
    expect(error).toContain('one option of ClusterModule');
    expect(error).toContain(
      `${join(folder, name)} does not contain (CLUSTER_TLS_${name.toUpperCase()}_FILE)`,
    );
    const [, line = text] = text.split('\n');
    expect(error).not.toContain(line.slice(0, 16));
  });

  it('may contain several authorities, and text between them', () => {
    expect(start({ ca: `# ours\n${CA}\n# the next one\n${OTHER_CA}\n` })).toBe('starts');
  });
});

it('reports a broken certificate in the options by the name of its option', () => {
  expect(() => resolveOptions({ certificates: { ca: CONTENT, ...NODE } }, {})).toThrow(
    'which the option certificates.ca does not contain',
  );
});
