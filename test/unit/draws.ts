import * as fc from 'fast-check';

/** Generates a function that returns another value of `arbitrary` at each call. */
export function draws<T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<() => T> {
  return fc.iterator(arbitrary, { minLength: Number.POSITIVE_INFINITY }).map((values) =>
    // A counterexample shows the values that were drawn.
    Object.assign(() => values.next().value as T, { [fc.toStringMethod]: () => fc.stringify(values) }),
  );
}
