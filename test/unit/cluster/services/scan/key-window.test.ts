import test from 'ava';
import * as fc from 'fast-check';
import { KeyWindow } from '../../../../../cluster/services/scan/key-window.js';
import { HASH_MAX } from '../../../../../cluster/services/scan/scan-position.js';

/** Hashes only the first letter, to force collisions. */
const STEP = 2 ** 34;
const hashOf = (key: string): number => (key.charCodeAt(0) - 64) * STEP;
const key = fc.stringMatching(/^[A-Z][a-c]{0,2}$/);
const MANY = 1_000_000;

function windowOf(keys: readonly string[], after = 0, bytesMax = MANY): KeyWindow {
  const window = new KeyWindow(after, bytesMax);
  for (const one of keys) window.add(hashOf(one), one);
  return window;
}

test('a window returns unique keys in hash order and never splits keys with the same hash', (t) => {
  const window = windowOf(['C', 'A', 'Bb', 'Ba', 'A', 'D']);
  t.is(window.upTo, HASH_MAX);
  t.deepEqual(
    window.next(0, 2).map((row) => row.key),
    ['A', 'Ba', 'Bb'],
  );
  t.deepEqual(
    window.next(2 * STEP, 1).map((row) => row.key),
    ['C'],
  );
  t.deepEqual(window.next(4 * STEP, 1), []);
});

test('a window holds 200,000 keys in 5 MB, in hash order', (t) => {
  const window = new KeyWindow(0, 5_000_000);
  const hashAt = (at: number): number => (Math.imul(at, 2654435761) >>> 0) * 128;
  for (let at = 1; at <= 200_000; at++) window.add(hashAt(at), `key:${at}`);
  t.is(window.upTo, HASH_MAX);
  const found = window.next(0, MANY);
  t.is(found.length, 200_000);
  t.true(
    found.every(({ hash, key }, at) => hash === hashAt(Number(key.slice(4))) && hash > (found[at - 1]?.hash ?? 0)),
  );
});

test('a window has exactly the keys of its hash range, however small its limits', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(key),
      fc.array(key),
      fc.integer({ min: 0, max: 27 }).map((letter) => letter * STEP),
      fc.integer({ min: 1, max: 80 }),
      (before, later, after, bytesMax) => {
        const window = windowOf(before, after, bytesMax);
        for (const one of later) window.add(hashOf(one), one);
        const isInside = (one: string) => hashOf(one) > after && hashOf(one) <= window.upTo;
        const expected = [...new Set([...before, ...later].filter(isInside))].sort();
        t.deepEqual(
          window.next(after, MANY).map((row) => row.key),
          expected,
        );
        t.true(window.upTo > after);
      },
    ),
  );
});

test('paging through windows returns every key that exists throughout, despite inserts and deletes', async (t) => {
  const change = fc.record({ key, comes: fc.boolean() });
  await fc.assert(
    fc.property(
      fc.uniqueArray(key),
      fc.array(fc.array(change, { maxLength: 5 }), { maxLength: 30 }),
      fc.integer({ min: 1, max: 4 }),
      fc.integer({ min: 1, max: 100 }),
      (stableKeys, rounds, count, bytesMax) => {
        const held = new Set(stableKeys);
        const returned = new Set<string>();
        let window: KeyWindow | undefined;
        let after = 0;
        for (let step = 0; after < HASH_MAX; step++) {
          if (window === undefined || !window.covers(after)) window = windowOf([...held], after, bytesMax);
          const page = window.next(after, count);
          for (const row of page) if (held.has(row.key)) returned.add(row.key);
          after = page.length < count ? window.upTo : (page.at(-1)?.hash ?? 0);
          for (const one of rounds[step] ?? []) {
            if (stableKeys.includes(one.key)) continue;
            if (!one.comes) {
              held.delete(one.key);
              window.remove({ hash: hashOf(one.key), key: one.key });
            } else if (!held.has(one.key)) {
              held.add(one.key);
              window.add(hashOf(one.key), one.key);
            }
          }
        }
        t.deepEqual(
          stableKeys.filter((one) => !returned.has(one)),
          [],
        );
      },
    ),
  );
});
