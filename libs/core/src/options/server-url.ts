/** A URL with several hosts, such as `nats://user:password@one:4222,two:4222`, which the class `URL` refuses. */
import { contactPoint, parseContactPoint } from '../support/contact-point.js';
import type { Setting, SettingReader } from '../support/setting-reader.js';

/** The parts of a URL with one or more hosts. */
export interface ServerUrl {
  /** True if it has the scheme with TLS. */
  readonly isSecure: boolean;
  /** Each as `host:port`. */
  readonly hosts: readonly string[];
  /** Decoded. Undefined if it is missing or empty. */
  readonly user: string | undefined;
  /** Decoded. Undefined if it is missing or empty. */
  readonly password: string | undefined;
}

/** Undefined if the setting is missing or invalid. A problem does not show the URL, which may contain a password. */
export function readServerUrl(
  reader: SettingReader,
  setting: Setting,
  [plain, secure]: readonly [plain: string, secure: string],
  defaultPort: number,
): ServerUrl | undefined {
  const given = reader.given(setting);
  if (given === undefined) return undefined;
  const text = typeof given === 'string' ? given : '';
  const [, scheme, user = '', password = ''] = /^([a-z]+):\/\/(?:([^:/]*)(?::([^/]*))?@)?/.exec(text) ?? [];
  // Tools of both systems write a list as complete URLs with commas between them.
  const items = text.replaceAll(new RegExp(`(^|,)\\s*${scheme}://([^/]*@)?`, 'g'), '$1').split(',');
  const hosts = items.flatMap((item) => {
    const point = parseContactPoint(item.replace(/\/$/, ''), defaultPort);
    // A URL needs brackets around an IPv6 address, or its port would be misread.
    if (point === undefined || (point.host.includes(':') && !item.includes('['))) return [];
    // A certificate has the name as it was written.
    return point.host.includes(':') ? contactPoint(point.host, point.port) : `${point.host}:${point.port}`;
  });
  if ((scheme === plain || scheme === secure) && hosts.length === items.length)
    return { isSecure: scheme === secure, hosts, user: decode(user), password: decode(password) };
  reader.problem(
    { ...setting, given: '(hidden)' },
    `a URL such as ${plain}://user:password@one:${defaultPort},two:${defaultPort}, or ${secure}://… with TLS, without a path; percent-encode a / in its password`,
  );
  return undefined;
}

function decode(text: string): string | undefined {
  try {
    return decodeURIComponent(text) || undefined;
  } catch {
    // The percent sign belongs to the text.
    return text;
  }
}
