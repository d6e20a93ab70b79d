import test from 'ava';
import * as fc from 'fast-check';
import { DEFAULT_PATTERNS, patternError } from '../../../../cluster/ring/key-pattern.js';
import { Partitioner } from '../../../../cluster/ring/partitioner.js';
import { slotOf } from '../../../../cluster/ring/slots.js';

function partitionerWith(patterns: readonly string[]): Partitioner {
  const partitioner = new Partitioner(16_384);
  partitioner.setPatterns(patterns);
  return partitioner;
}

test('a key is placed by its hash tag, or else by the longest match of a lazy regular expression', async (t) => {
  const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 8 });
  const patterns = fc.array(
    textOf('a', 'b', ':', '*').filter((text) => patternError(text) === undefined),
    { maxLength: 3 },
  );
  const property = fc.property(patterns, textOf('a', 'a', 'b', ':', ':', '{', '}'), (texts, key) => {
    const matches = texts.map((text) => new RegExp(`^${text.replaceAll('*', '.*?')}`).exec(key)?.[0] ?? '');
    const [longest = ''] = matches.sort((a, b) => b.length - a.length);
    const isMatched = longest !== '' && !/^[^{]*\{[^}]+\}/.test(key);
    const partitioner = partitionerWith(texts);
    let isUsed = false;
    partitioner.onMatch = () => {
      isUsed = true;
    };
    const expected: number = slotOf(Buffer.from(isMatched ? longest : key));
    t.is<number, number>(partitioner.slotOf(Buffer.from(key)), expected);
    t.false(isUsed);
    t.is<number, number>(partitioner.addressOf(0, Buffer.from(key)).partition, expected);
    t.is(isUsed, isMatched);
  });
  await fc.assert(property, { numRuns: 3_000 });
});

test('the default patterns keep each queue together, and different queues apart', (t) => {
  const partitioner = partitionerWith(DEFAULT_PATTERNS);
  const slotsOf = (...keys: string[]) => new Set(keys.map((key) => partitioner.slotOf(Buffer.from(key)))).size;
  t.is(slotsOf('bull:mail:', 'bull:mail:wait', 'bull:mail:17', 'bull:mail:17:lock'), 1);
  t.is(slotsOf('bq:mail:id', 'bq:mail:jobs'), 1);
  t.is(slotsOf('bull:mail:wait', 'bull:video:wait', 'bq:mail:wait'), 3);
});

test('a pattern that is empty, unbounded or looks like another syntax is rejected', (t) => {
  for (const text of ['', 'bull:*', 'a**:', '{a}', 'a?:', 'a[bc]', 'é:', 'a'.repeat(65)])
    t.truthy(patternError(text), text);
});

test('an interned address equals a new one, regardless of earlier lookups and patterns', (t) => {
  const partitioner = partitionerWith([]);
  // The first two keys have the same hash.
  const keys = ['Aa', 'BB', '', '{Aa}b', 'k'.repeat(200)].map((key) => Buffer.from(key));
  for (const patterns of [[], ['A'], []]) {
    partitioner.setPatterns(patterns);
    for (const key of [...keys, ...keys]) {
      for (const db of [1, 0]) {
        const [interned, plain] = [partitioner.intern(db, key), partitioner.addressOf(db, key)];
        t.deepEqual([interned, interned.name], [plain, plain.name]);
      }
    }
  }
});
