/** The URLs of PostgreSQL and Redis as providers print them. A broken rule never contains the text, which has the password. */
import { unquoted } from '../support/typed-value.js';

/** A URL that its client reads as it was meant, or the rule that the text breaks. */
export type PastedUrl =
  { readonly url: string; readonly rule?: undefined } | { readonly url?: undefined; readonly rule: string };

const SHAPE_RULE =
  'a URL with a valid host and port; percent-encode characters such as # / ? % in its password';
const SETTINGS_RULE =
  'a URL such as rediss://:password@host:6380, and not a list of settings such as host:6380,password=…';

/** Texts that stand beside the right URL in the consoles of providers. */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^(https?|prisma(\+postgres)?):/i, 'the URL for direct connections by TCP, and not that of an HTTP API'],
  [
    /^[^:]*[\s=]['"]?[a-z]+:\/\//i,
    'the URL alone, without a command or a variable before it; for redis-cli --tls, begin it with rediss://',
  ],
  [/^([a-z]+:\/\/)?[\w.:-]+,\s*(password|user|ssl|abortConnect)=/i, SETTINGS_RULE],
];

/**
 * Takes a URL of PostgreSQL or Redis in any known spelling, and returns it with the scheme `postgres`, `postgresql`, `redis` or
 * `rediss`. Returns undefined for a text that has another scheme or none, unless it is a known mistake.
 */
export function readPastedUrl(pasted: string): PastedUrl | undefined {
  const text = unquoted(pasted.trim());
  const [, mistake] = MISTAKES.find(([pattern]) => pattern.test(text)) ?? [];
  if (mistake !== undefined) return { rule: mistake };
  const [, written, login = '', hosts = '', rest = ''] =
    /^(?:jdbc:)?(postgres(?:ql)?|rediss?|valkeys?)(?:\+(?:asyncpg|psycopg2?))?:\/\/([^/?#]*@)?([^/?#]*)(.*)$/is.exec(
      text,
    ) ?? [];
  if (written === undefined) return undefined;
  const scheme = written.toLowerCase().replace('valkey', 'redis');
  const isRedis = scheme.startsWith('redis');
  // An `@` after the host shows that a character of the password has ended the host too early.
  const hasStrayAt =
    /^[^?]*@|#[^#]*@|[?&][^=&?]*@/s.test(rest) ||
    (login === '' && /^\?.*@/s.test(rest) && hosts.includes(':'));
  if (hasStrayAt || hosts + rest === '') return { rule: SHAPE_RULE };
  // A client would take these for the name of the host, and show them in its error.
  if (/[=;&]/.test(hosts)) return { rule: isRedis ? SETTINGS_RULE : SHAPE_RULE };
  if (isRedis && hosts.includes(','))
    return { rule: 'a URL with one host; for Sentinel or Redis Cluster, pass a client' };
  // `pg` takes a user without a host if a parameter names a socket file.
  const isValid = (host: string): boolean =>
    URL.canParse(`${scheme}://${login}${host || (isRedis ? '' : 'localhost')}${rest}`);
  if (!hosts.split(',').every(isValid)) return { rule: SHAPE_RULE };
  // `pg` itself accepts a percent sign without digits.
  const isReadable = isDecodable(login) || (!isRedis && /%(?![\da-f]{2})/i.test(login));
  return { url: `${scheme}://${isReadable ? login : login.replaceAll('%', '%25')}${hosts}${rest}` };
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
