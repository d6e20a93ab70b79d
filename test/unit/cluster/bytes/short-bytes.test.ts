import test from 'ava';
import * as fc from 'fast-check';
import { binaryText, bytesOfText, copyOf, sharedCopyOf } from '../../../../cluster/bytes/short-bytes.js';

test('short and long texts are read, written and copied as Buffer does it, whatever was read before', async (t) => {
  const parts = fc.tuple(fc.uint8Array({ maxLength: 120, size: 'max' }), fc.nat(120), fc.nat(120));
  await fc.assert(
    fc.property(parts, ([given, a, b]) => {
      const bytes = Buffer.from(given);
      const [start, end] = [Math.min(a, b, bytes.length), Math.min(Math.max(a, b), bytes.length)];
      const text = bytes.toString('latin1', start, end);
      t.deepEqual([binaryText(bytes, start, end), binaryText(bytes, start, end)], [text, text]);
      t.deepEqual(
        [bytesOfText(text), copyOf(bytes, start, end)],
        [bytes.subarray(start, end), bytes.subarray(start, end)],
      );
    }),
    { numRuns: 300 },
  );
  // These two strings have the same hash.
  t.deepEqual([binaryText(Buffer.from('Aa')), binaryText(Buffer.from('BB'))], ['Aa', 'BB']);
});

test('a shared copy has the requested bytes and keeps them after eviction from the cache', (t) => {
  const [first, again, clash] = ['Aa', 'Aa', 'BB'].map((text) => sharedCopyOf(Buffer.from(`-${text}-`), 1, 3));
  t.is(again, first);
  t.deepEqual([first, clash].map(String), ['Aa', 'BB']);
  for (const length of [0, 48, 49]) t.deepEqual(sharedCopyOf(Buffer.alloc(60, 7), 0, length), Buffer.alloc(length, 7));
});
