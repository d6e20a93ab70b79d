import test from 'ava';
import { Address } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { KeySize } from '../../../../../server/monitoring/cluster/key-size.js';
import { LargestKeys } from '../../../../../server/monitoring/cluster/largest-keys.js';
import { RANKED_KEYS_MAX } from '../../../../../server/monitoring/cluster/limits.js';
import { isOutdated, withRows } from '../../../../../server/monitoring/cluster/row-tally.js';

const addressOf = (key: string) => new Address(0 as Partition, 0, key);

function put(largest: LargestKeys, key: string, size: KeySize): void {
  largest.put({ ...size, address: addressOf(key), tally: undefined, readUs: 0, flushedUpTo: 0 });
}

test('LargestKeys keeps the top keys by each measure in bounded space', (t) => {
  const largest = new LargestKeys();
  put(largest, 'queue', { type: 'list', bytes: 1, elements: 1 });
  for (let n = 1; n <= 5000; n++) {
    put(largest, `string ${n}`, { type: 'string', bytes: 100 + n, elements: null });
    put(largest, `set ${n}`, { type: 'set', bytes: 2, elements: 10_000 - n });
  }
  const first = (measure: 'bytes' | 'elements' | 'queued') => largest.ranked(measure).map(({ address }) => address.key);
  const ranks = Array.from({ length: RANKED_KEYS_MAX }, (_, rank) => rank);
  t.deepEqual(
    first('bytes').slice(0, RANKED_KEYS_MAX),
    ranks.map((rank) => `string ${5000 - rank}`),
  );
  t.deepEqual(
    first('elements').slice(0, RANKED_KEYS_MAX),
    ranks.map((rank) => `set ${rank + 1}`),
  );
  t.deepEqual(first('queued'), ['queue']);
  t.true(first('bytes').length <= 4 * RANKED_KEYS_MAX);

  const small = { type: 'string', bytes: 5, elements: null } as const;
  t.false(largest.qualifies(small));
  largest.remove(addressOf('string 5000'));
  t.true(largest.qualifies(small), 'the removal freed a slot in the ranking');
});

test("a large collection's measured size is extrapolated to its current row count", (t) => {
  const header: KeySize = { type: 'list', bytes: 50, elements: 0 };
  const summary = { count: 100, sum: 7 };
  const tally = { rows: 100, bytes: 9000, elements: 500, isComplete: true, summary, atUs: 0 };
  t.like(withRows(header, tally, summary), { bytes: 9050, elements: 500 });
  t.like(withRows(header, tally, { count: 150, sum: 8 }), { bytes: 13_550, elements: 750 });
  t.like(withRows(header, undefined, summary), { bytes: 50, elements: 100 });

  t.false(isOutdated(tally, summary, 1e12), 'unchanged');
  t.false(isOutdated(tally, { count: 150, sum: 8 }, 0.9e6));
  t.true(isOutdated(tally, { count: 100, sum: 8 }, 1e6));
  t.true(isOutdated(tally, { count: 201, sum: 8 }, 0));
});
