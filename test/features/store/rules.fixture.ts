/** Each scenario of a rule also runs against its mutants, and must then fail. */
export type Mutate = () => void;

export function checkRule(
  title: string,
  scenario: () => Promise<void>,
  mutants: Record<string, Mutate> = {},
): void {
  it(title, scenario);
  for (const [fault, mutate] of Object.entries(mutants))
    it(`${title}: finds the mutant in which ${fault}`, async () => {
      mutate();
      // Only a failed expectation kills a mutant, and not a scenario that has broken down.
      await expect(scenario()).rejects.toHaveProperty('matcherResult');
    });
}

/** Replaces a method, which may be private. */
export function replaceMethod(
  type: { readonly prototype: object },
  name: string,
  mutated: (original: (...args: unknown[]) => unknown, args: unknown[]) => unknown,
): Mutate {
  return () => {
    const methods = type.prototype as Record<string, (...args: unknown[]) => unknown>;
    const method = methods[name];
    jest.spyOn(methods, name).mockImplementation(function (this: object, ...args) {
      return mutated((...given) => method?.apply(this, given), args);
    });
  };
}

/** Resolves with `done`, or with the code of the error. */
export function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => 'done',
    (error: unknown) => Reflect.get(error as object, 'code') ?? error,
  );
}

afterEach(() => jest.restoreAllMocks());
