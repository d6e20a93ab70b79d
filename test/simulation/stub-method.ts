import type { ExecutionContext } from 'ava';

/** Replaces a method on all nodes until the test ends. */
export function stubMethod<K extends PropertyKey, T extends Record<K, unknown>>(
  t: ExecutionContext,
  prototype: T,
  name: K,
  replacement: T[K],
): void {
  const original = prototype[name];
  prototype[name] = replacement;
  t.teardown(() => {
    prototype[name] = original;
  });
}
