/** Subjects of the messages in the streams, without their first part. */

/** The token for a text without characters. */
const EMPTY = '%';

export function leaseSubject(cluster: string, election?: string): string {
  const all = ['lease', tokenOf(cluster)];
  return (election === undefined ? all : [...all, tokenOf(election)]).join('.');
}

/** Without an id: the subjects of all nodes. */
export function contactSubject(cluster: string, id?: string): string {
  return `contact.${tokenOf(cluster)}.${id === undefined ? '*' : tokenOf(id)}`;
}

/** Without a key: the subjects of all entries and marks of the cluster. */
export function entrySubject(cluster: string, key?: string): string {
  return `store.${tokenOf(cluster)}.${key === undefined ? '>' : tokenOf(key)}`;
}

/** For an error that quotes the subject of an entry. Its key can be a token or the id of a session. */
export function withoutKeys(text: string): string {
  return text.replace(/(\bstore\.[\w%-]+\.)[\w%-]+(?![\w%.-])/g, '$1*');
}

/** The last write of one node that is not an entry. It has one token more. */
export function markSubject(cluster: string, node: string): string {
  return `store.${tokenOf(cluster)}.mark.${tokenOf(node)}`;
}

/** No stream stores this subject. */
export function packetSubject(cluster: string, channel: string): string {
  return `packet.${tokenOf(cluster)}.${tokenOf(channel)}`;
}

/** The text that has this token. Undefined if no node has written it. */
export function textOf(token: string): string | undefined {
  if (!token.includes('%')) return token;
  try {
    return token === EMPTY ? '' : decodeURIComponent(token);
  } catch {
    return undefined;
  }
}

/** Any text as one token of a subject, in which dots, spaces, `*` and `>` have a meaning. Simple names stay readable. */
function tokenOf(text: string): string {
  if (/^[\w-]+$/.test(text)) return text;
  const bytes = Array.from(Buffer.from(text), (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w-]/.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  });
  return bytes.join('') || EMPTY;
}
