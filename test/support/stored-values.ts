/** Values of each type that the store keeps. */
import * as fc from 'fast-check';

export const storedValues: fc.Arbitrary<unknown> = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(fc.constantFrom(null, undefined, true), fc.double(), fc.string({ unit: 'binary' })),
    fc.oneof(fc.date({ noInvalidDate: true }), fc.bigInt(), fc.uint8Array({ maxLength: 3 })),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.array(tie('value'), { maxLength: 3 }).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
    fc.dictionary(fc.constantFrom('$', 'v', 'a b', '7'), tie('value'), { noNullPrototype: true }),
  ),
})).value;
