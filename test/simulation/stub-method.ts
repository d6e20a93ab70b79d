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

export function stubGetter(t: ExecutionContext, prototype: object, name: string, value: unknown): void {
  const original = Object.getOwnPropertyDescriptor(prototype, name) ?? {};
  Object.defineProperty(prototype, name, { get: () => value });
  t.teardown(() => void Object.defineProperty(prototype, name, original));
}
