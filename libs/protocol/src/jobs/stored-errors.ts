/** Shortens errors for storage. An error and its causes share the space, so a long one does not push out the others. */

const MESSAGE_CAUSE = '; caused by: ';
const STACK_CAUSE = '\n    caused by ';
const GAP = ' … ';
/** A smaller share would say nothing. */
const SHARE_CHARS_MIN = 20;
const FRAME = /^\s+at /;
const FOREIGN_FRAME = /[\\/]node_modules[\\/]|[( ]node:|\((?:<anonymous>|index \d+)\)$/;
const HALF_CHARACTER = /\p{Surrogate}/gu;

/** Keeps both ends of each message. Prisma and many drivers put the reason last. */
export function shortenMessage(text: string, charsMax: number): string {
  return shareSpace(text, MESSAGE_CAUSE, charsMax, (message, chars) => {
    const head = Math.floor(chars / 3);
    return message.slice(0, head) + GAP + message.slice(head + GAP.length - chars);
  });
}

/** Keeps the first frames of each stack. */
export function shortenStack(text: string, charsMax: number): string {
  return shareSpace(text, STACK_CAUSE, charsMax, (stack, chars) => {
    const end = stack.lastIndexOf('\n', chars);
    return stack.slice(0, end > chars / 2 ? end : chars);
  });
}

/** Leaves out the messages, and the frames of libraries and of Node unless a stack has no others. */
export function selectOwnFrames(text: string): string {
  const stacks = text.split(STACK_CAUSE).map((stack, at) => {
    const frames = stack.split('\n').filter((line) => FRAME.test(line));
    const own = frames.filter((frame) => !FOREIGN_FRAME.test(frame));
    const title = at === 0 ? [] : stack.split(/[:\n]/, 1);
    return [...title, ...(own.length > 0 ? own : frames)].join('\n');
  });
  return stacks.join(STACK_CAUSE);
}

function shareSpace(
  text: string,
  separator: string,
  charsMax: number,
  cut: (part: string, chars: number) => string,
): string {
  if (text.length <= charsMax) return text;
  const all = text.split(separator);
  const parts = all.length * (SHARE_CHARS_MIN + separator.length) > charsMax ? [text] : all;
  let left = charsMax - (parts.length - 1) * separator.length;
  const shortestFirst = [...parts.entries()].sort(([, one], [, other]) => one.length - other.length);
  for (const [rank, [at, part]] of shortestFirst.entries()) {
    const share = Math.floor(left / (parts.length - rank));
    const kept = part.length > share ? cut(part, share).replace(HALF_CHARACTER, '') : part;
    parts[at] = kept;
    left -= kept.length;
  }
  return parts.join(separator);
}
