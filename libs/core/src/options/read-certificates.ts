/**
 * Certificates for links, in options or in files that variables name. Each one is parsed at the start, so an
 * error names the broken file. Its content may be a key, and is never shown.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { Setting } from '../support/setting-reader.js';
import type { OptionReader } from './option-reader.js';
import { decodeSetting, readSettingFile } from './setting-file.js';
import { unquoted } from '../support/typed-value.js';
import type { LinkSecurity } from '../backend/transport.js';

type Certificates = Omit<Extract<LinkSecurity, { kind: 'certificates' }>, 'kind'>;

interface Pem {
  readonly setting: Setting;
  readonly text: string;
  /** Where the text comes from, for errors. */
  readonly source: string;
}

/** A file may contain several certificates, and text between them. */
const CERTIFICATE = /-----BEGIN ([A-Z0-9 ]*CERTIFICATE)-----[^]*?(?:-----END \1-----|$)/g;

const isCertificates = (text: string): boolean => {
  const found = text.match(CERTIFICATE) ?? [];
  return found.length > 0 && found.every((one) => attempt(() => new X509Certificate(one)) !== undefined);
};
const isKey = (text: string): boolean => attempt(() => createPrivateKey(text)) !== undefined;

/** Undefined if none is given. Reports a problem if one is missing or broken. */
export function readCertificates(reader: OptionReader): Certificates | undefined {
  const all = { ...reader.at('certificates'), given: undefined };
  const ca = readPem(reader, 'ca');
  const cert = readPem(reader, 'cert');
  const key = readPem(reader, 'key');
  if (ca === undefined && cert === undefined && key === undefined) return undefined;
  if (ca === undefined || cert === undefined || key === undefined) {
    reader.problem(
      all,
      'ca, cert and key together (CLUSTER_TLS_CA_FILE, CLUSTER_TLS_CERT_FILE, CLUSTER_TLS_KEY_FILE)',
    );
    return undefined;
  }
  const areValid = [
    check(reader, ca, isCertificates, 'certificates in PEM format'),
    check(reader, cert, isCertificates, 'a certificate in PEM format'),
    check(reader, key, isKey, 'a private key in PEM format, without a passphrase'),
  ];
  if (areValid.every(Boolean))
    check(
      reader,
      key,
      (text) => new X509Certificate(cert.text).checkPrivateKey(createPrivateKey(text)),
      `the private key of the certificate in ${cert.source}`,
    );
  return { ca: ca.text, cert: cert.text, key: key.text };
}

function readPem(reader: OptionReader, name: keyof Certificates): Pem | undefined {
  const setting = reader.at(`certificates.${name}`);
  const variable = `CLUSTER_TLS_${name.toUpperCase()}_FILE`;
  const { given, option } = setting;
  reader.overrides({ ...setting, variable }, () => false);
  if (given !== undefined)
    return { setting, text: readText(reader, setting, given), source: `the option ${option}` };
  const bytes = readSettingFile(reader, { ...setting, variable });
  return (
    bytes && {
      setting: { ...setting, variable },
      text: readText(reader, { ...setting, variable }, bytes),
      source: String(reader.variable(variable)),
    }
  );
}

function readText(reader: OptionReader, setting: Setting, given: unknown): string {
  const text = ArrayBuffer.isView(given) ? decodeSetting(reader, setting, given as Uint8Array) : given;
  return typeof text === 'string' ? pemOf(text) : '';
}

/** Restores the lines of each block. They get indented in YAML, and joined by spaces or `\n` in variables. */
function pemOf(text: string): string {
  return unquoted(text.replace(/\\[rn]/g, '\n'))
    .replace(
      /(?:(?<![ \t])[ \t]+)?(-----BEGIN [A-Z\d ]+-----)([\w+/=\s]*)(-----END [A-Z\d ]+-----)\s*/g,
      (_, begin: string, body: string, end: string) =>
        `${[begin, ...body.trim().split(/\s+/), end].join('\n')}\n`,
    )
    .trimEnd();
}

function check(
  reader: OptionReader,
  { setting, text, source }: Pem,
  holds: (text: string) => boolean,
  rule: string,
): boolean {
  if (holds(text)) return true;
  reader.problem({ ...setting, given: '(hidden)' }, `${rule}, which ${source} does not contain`);
  return false;
}

function attempt<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
