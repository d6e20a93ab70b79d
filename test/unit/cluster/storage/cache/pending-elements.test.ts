import test from 'ava';
import * as fc from 'fast-check';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { Address, compareCursors } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { PendingElements } from '../../../../../cluster/storage/cache/pending-elements.js';
import { BUFFER, LOG } from '../../../../../cluster/storage/cache/waiters.js';
import { byMode } from '../../../../run-mode.js';
import { heapBytes } from '../../../heap-bytes.js';

const PARTITION = 7 as Partition;
const NAMES = 3_000;

const collection = (which: number): Address => new Address(PARTITION, which % 2, 'k'.repeat(1 + (which >> 1)));

test('pending elements iterate in row order, in both directions, after any inserts and removals', async (t) => {
  const bound = fc.tuple(fc.nat({ max: 3 }), fc.nat({ max: NAMES }));
  const run = fc.record({
    of: fc.nat({ max: 3 }),
    from: fc.nat({ max: NAMES }),
    step: fc.integer({ min: -7, max: 7 }),
  });
  await fc.assert(
    fc.property(fc.array(run, { minLength: 2, maxLength: 12 }), bound, bound, (runs, one, other) => {
      const table = new EntryTable();
      const elements = new PendingElements(table);
      const held = new Map<string, { readonly address: Address; readonly id: number }>();
      for (const [at, { of, from, step }] of runs.entries()) {
        for (let name = from; name >= 0 && name <= NAMES && Math.abs(name - from) < 900; name += step || 900) {
          const address = collection(of).element(String(name));
          const { id } = held.get(address.name) ?? table.add(address, 0);
          const entry = table.at(id);
          entry.durable = at % 3 === 2 ? LOG : BUFFER;
          if (entry.durable === BUFFER) {
            held.set(address.name, { address, id });
            elements.add(entry);
          } else {
            held.delete(address.name);
            elements.removeIfStored(entry);
            table.remove(entry);
          }
        }
        // Later runs then meet both sorted and unsorted elements.
        if (from % 2 === 0) elements.between(collection(0).element(''), collection(0).element(''), false);
      }
      t.deepEqual([...elements.of(PARTITION)].sort(), Array.from(held.values(), ({ id }) => id).sort());
      const [from, to] = [one, other].map(([of, name]) => collection(of).element(String(name))).sort(compareCursors);
      const expected = Array.from(held.values())
        .filter(({ address }) => compareCursors(address, from) >= 0 && compareCursors(address, to) < 0)
        .sort((a, b) => compareCursors(a.address, b.address))
        .map(({ id }) => id);
      t.deepEqual([...elements.between(from, to, false)], expected);
      t.deepEqual([...elements.between(from, to, true)], expected.reverse());
    }),
    { numRuns: byMode(15, 60) },
  );
});

test('the sorted index of pending elements uses little memory, even with unordered inserts', (t) => {
  const table = new EntryTable();
  const elements = new PendingElements(table);
  const owner = collection(0);
  const count = 20_000;
  const before = heapBytes();
  for (let index = 0; index < count; index++) {
    elements.add(table.add(owner.element(`member:${(index * 7_919) % count}`), 0));
  }
  elements.between(owner.element(''), owner.afterElements(), false);
  const each = (heapBytes() - before) / count;
  t.is([...elements.between(owner.element(''), owner.afterElements(), false)].length, count);
  t.true(each < 25, `${each} bytes`);
});

test('writes sort nothing, and a scan sorts a large backlog over many ticks', async (t) => {
  const table = new EntryTable();
  const elements = new PendingElements(table);
  const owner = collection(0);
  const compare = table.compare.bind(table);
  const comparisons = [0];
  table.compare = (id, mark) => {
    comparisons[0]++;
    return compare(id, mark);
  };
  for (let index = 0; index < 20_000; index++) elements.add(table.add(owner.element(`${index}`), 0));
  t.deepEqual(comparisons, [0]);
  const timers = new NodeTimers();
  timers.endOfTick = (callback) => {
    comparisons.unshift(0);
    callback();
  };
  await elements.prepare(PARTITION, timers);
  t.is([...elements.between(owner.element(''), owner.afterElements(), false)].length, 20_000);
  t.true(Math.max(...comparisons) < comparisons.reduce((a, b) => a + b) / 10);
});
