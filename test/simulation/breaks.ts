import type { ExecutionContext } from 'ava';

/** Replaces a method on all nodes until the test ends. */
export function breaks<K extends PropertyKey, T extends Record<K, unknown>>(
  t: ExecutionContext,
  prototype: T,
  name: K,
  broken: T[K],
): void {
  const whole = prototype[name];
  prototype[name] = broken;
  t.teardown(() => {
    prototype[name] = whole;
  });
}
