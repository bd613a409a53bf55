/**
 * Ties calls to the transaction and the savepoint in which the application has made them (Q10). A call may wait and need several
 * statements, so a rollback can overtake it. Its first statement therefore reaches the client at once, and leaves a token in a local
 * setting. PostgreSQL removes the token with a rollback or a commit, and later statements do nothing without it.
 */

const TOKEN_CHARS = 8;
/** A session never forgets the name of a setting, so each setting has slots for so many tokens, and slots are used again. */
const SLOTS = 64;

const [SETTING, POSITION, TOKEN, ROLE] = [1, 2, 3, 4].map((part) => `split_part($2::text, ' ', ${part})`);
const TOKENS = `coalesce(current_setting(${SETTING}, true), '')`;

/** Expressions for a statement whose `$2` comes from `describe()`. */
export const MARK = {
  isFirst: `${ROLE} = 'first'`,
  isPresent: `substr(${TOKENS}, ${POSITION}::int, ${TOKEN_CHARS}) = ${TOKEN}`,
  leave: `set_config(${SETTING}, overlay(rpad(${TOKENS}, ${SLOTS * TOKEN_CHARS}) placing ${TOKEN} from ${POSITION}::int), true)`,
};

const freeSlots: number[] = [];
const counts = { slots: 0, tokens: 0 };
/** The last mark of each connection. */
const latest = new WeakMap<object, TransactionMark>();

export class TransactionMark {
  /** Set when the first statement was sent. It resolves after its answer or its failure. */
  placed: Promise<unknown> | undefined;
  /** Both are known from the first answer on. */
  transactionId: string | undefined;
  isolation = '';
  /** The calls send nothing after it, because their connection may serve another request by now. */
  failure: { readonly error: unknown } | undefined;
  private readonly slot = freeSlots.pop() ?? counts.slots++;
  private readonly token = (counts.tokens++).toString(36).padStart(TOKEN_CHARS, '0').slice(-TOKEN_CHARS);
  private calls = 0;

  /** A connection answers in order. So until a mark has its answer, no later savepoint or rollback has ended, and calls can share it. */
  static take(connection: object | undefined): TransactionMark {
    const last = connection && latest.get(connection);
    const isShared = last && last.calls > 0 && last.transactionId === undefined && !last.failure;
    const mark = isShared ? last : new TransactionMark();
    if (connection) latest.set(connection, mark);
    mark.calls++;
    return mark;
  }

  release(): void {
    if (--this.calls === 0) freeSlots.push(this.slot);
  }

  describe(role: 'first' | 'later'): string {
    const { slot, token } = this;
    return `nest_cluster.marks_${Math.floor(slot / SLOTS)} ${(slot % SLOTS) * TOKEN_CHARS + 1} ${token} ${role}`;
  }
}
