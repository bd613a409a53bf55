/**
 * A mutant is the compiled protocol with one broken rule. The simulator must detect it.
 */
export interface Edit {
  /** Inside `libs/protocol/dist`. */
  readonly file: string;
  /** Must occur exactly once. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Edit {
  /** The promises that the simulator may report as broken. */
  readonly breaks: readonly string[];
  /** The broken rule. It is also the key of the mutant's seed in `seeds.json`. */
  readonly fault: string;
  /** A second edit, if one is not enough. */
  readonly also?: Edit;
  /** The scenarios that reveal the fault. None: all of them. */
  readonly scenarios: readonly string[];
  /** Further command-line options. */
  readonly options?: readonly string[];
  /** The number of seeds that a search tries. Default: 400. */
  readonly seedsMax?: number;
}
