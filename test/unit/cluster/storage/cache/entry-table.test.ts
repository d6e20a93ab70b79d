import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { Entry } from '../../../../../cluster/storage/cache/entry.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { ENTRY_BLOCK_SHIFT, SLAB_BYTES } from '../../../../../cluster/storage/cache/limits.js';
import { byMode } from '../../../../run-mode.js';
import { addressAt } from '../../../address-at.js';

const PARTITION = 7 as Partition;
const KEYS = 40;
/** Includes record lengths that fill a slab quickly and ones that need a dedicated slab. */
const lengths = fc.oneof(fc.nat({ max: 300 }), fc.constantFrom(0, 4000, 4096, 5000, SLAB_BYTES, 2 * SLAB_BYTES));
const step = fc.record({
  kind: fc.constantFrom('write' as const, 'write' as const, 'write' as const, 'clear' as const, 'remove' as const),
  key: fc.nat({ max: KEYS - 1 }),
  length: lengths,
  fill: fc.nat({ max: 255 }),
});

function keyOf(index: number): string {
  return `${index}`.repeat(index % 7 === 0 ? 100 : 1);
}

test('an entry keeps its key and latest record while other entries change', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 2000, size: 'max' }), (steps) => {
      const table = new EntryTable();
      const model = new Map<number, { entry: Entry; record: Buffer | undefined }>();
      for (const { kind, key, length, fill } of steps) {
        const held = model.get(key);
        if (kind === 'remove') {
          if (held !== undefined) table.remove(held.entry);
          model.delete(key);
        } else {
          const entry = held?.entry ?? table.add(addressAt(PARTITION, 3, keyOf(key)), key);
          if (kind === 'clear') entry.clearRecord();
          else entry.replaceRecord(length).fill(fill);
          model.set(key, { entry, record: kind === 'clear' ? undefined : Buffer.alloc(length, fill) });
        }
      }
      for (const [key, { entry, record }] of model) {
        t.true(table.matches(entry.id, addressAt(0, 3, keyOf(key))));
        t.false(table.matches(entry.id, addressAt(0, 2, keyOf(key))));
        t.is(entry.key, keyOf(key));
        t.deepEqual([entry.partition, entry.db, entry.hash], [PARTITION, 3, key]);
        t.true(record === undefined ? !entry.hasRecord : entry.record?.equals(record));
      }
    }),
    { numRuns: byMode(7, 30) },
  );
});

test('a view of a record stays intact after its entry is removed', (t) => {
  const table = new EntryTable();
  const gone = table.add(addressAt(PARTITION, 0, 'gone'), 0);
  gone.replaceRecord(100).fill(1);
  const { record } = gone;
  table.remove(gone);
  for (let i = 0; i < 10_000; i++)
    table
      .add(addressAt(PARTITION, 0, `${i}`), 0)
      .replaceRecord(100)
      .fill(2);
  t.true(record?.equals(Buffer.alloc(100, 1)));
});

test('slab memory stays close to the size of the records under churn', (t) => {
  const table = new EntryTable();
  const entries = Array.from({ length: 20_000 }, (_, i) => table.add(addressAt(PARTITION, 0, `key ${i}`), 0));
  const held = (): number => entries.reduce((sum, entry) => sum + entry.keyBytes + entry.recordBytes, 0);
  let at = 1;
  for (let round = 0; round < 200_000; round++) {
    at = (at * 48_271) % 2_147_483_647;
    const index = at % entries.length;
    if (round % 3 === 0) {
      table.remove(entries[index]);
      entries[index] = table.add(addressAt(PARTITION, 0, `again ${round}`), 0);
    }
    entries[index].replaceRecord(50 + (at % 300));
  }
  t.true(table.memory.bytes < held() * 1.7, `${table.memory.bytes} for ${held()}`);
  t.true(table.end < entries.length + ENTRY_BLOCK_SHIFT, 'rows are reused');
  for (const entry of entries) table.remove(entry);
  for (let i = 0; i < 10_000; i++) table.remove(table.add(addressAt(PARTITION, 0, 'x'.repeat(100)), 0));
  t.true(table.memory.bytes <= 4 * SLAB_BYTES, `${table.memory.bytes} bytes for an empty table`);
});

test('adding a batch of keys before their records costs no extra memory', (t) => {
  const table = new EntryTable();
  for (let batch = 0; batch < 240; batch++) {
    const entries = Array.from({ length: 100 }, (_, i) => table.add(addressAt(PARTITION, 0, `${batch} ${i}`), 0, 20));
    for (const entry of entries) entry.replaceRecord(20).fill(1);
  }
  t.is(table.memory.bytes, SLAB_BYTES);
});

test('the empty key survives compaction of its slab', (t) => {
  const table = new EntryTable();
  const entries = Array.from({ length: Math.floor(SLAB_BYTES / 4015) }, (_, i) => {
    const entry = table.add(addressAt(PARTITION, 0, `key ${100 + i}`), 0);
    entry.replaceRecord(4000).fill(1);
    return entry;
  });
  const last = entries.pop();
  for (const entry of entries.slice(0, -10)) table.remove(entry);
  // The empty key gets a zero-length allocation, the last in its slab.
  const empty = table.add(addressAt(PARTITION, 0, ''), 0);
  last?.replaceRecord(4001).fill(2);
  empty.replaceRecord(10).fill(3);
  t.is(empty.key, '');
  t.true(empty.record?.equals(Buffer.alloc(10, 3)));
});

test('clearing a record frees its memory and leaves existing views intact', (t) => {
  const table = new EntryTable();
  const entry = table.add(addressAt(PARTITION, 0, 'key'), 0);
  entry.replaceRecord(100).fill(1);
  const { record } = entry;
  entry.clearRecord();
  entry.replaceRecord(50).fill(2);
  table
    .add(addressAt(PARTITION, 0, 'other'), 0)
    .replaceRecord(100)
    .fill(3);
  t.true(record?.equals(Buffer.alloc(100, 1)));
  entry.replaceRecord(50_000_000);
  entry.clearRecord();
  t.true(table.memory.bytes < 10_000_000, `${table.memory.bytes}`);
});

test('the memory of removed small records is freed when large records replace them', (t) => {
  const table = new EntryTable();
  const entries = Array.from({ length: 100_000 }, (_, i) => table.add(addressAt(PARTITION, 0, `key ${i}`), 0));
  for (const entry of entries) entry.replaceRecord(300);
  let held = 0;
  for (const [i, entry] of entries.entries()) {
    if (i % 5 === 0) held += entry.keyBytes + entry.recordBytes;
    else table.remove(entry);
  }
  for (let i = 0; i < 3000; i++) {
    table.add(addressAt(PARTITION, 0, `long ${i}`), 0).replaceRecord(10_000);
    held += 10_000;
  }
  t.true(table.memory.bytes < held * 1.3, `${table.memory.bytes} for ${held}`);
});

test('empty entry blocks are released, and their rows are reused lowest first', (t) => {
  const rows = 1 << ENTRY_BLOCK_SHIFT;
  const table = new EntryTable();
  const entries = Array.from({ length: 4 * rows }, (_, i) => table.add(addressAt(PARTITION, 0, `k${i}`), i));
  const { bytes } = table;
  const kept = entries[2 * rows];
  for (const entry of entries) if (entry !== kept) table.remove(entry);
  table.shrink();
  t.is(table.bytes, bytes / 4);
  t.false(table.isUsed(0));
  t.is(table.add(addressAt(PARTITION, 0, 'first'), 0).id, 0);
  t.false(table.isUsed(rows));
  const ids = Array.from({ length: 4 * rows }, (_, i) => table.add(addressAt(PARTITION, 0, `n${i}`), i).id);
  t.is(table.end, 4 * rows + 2);
  t.true(ids.every((id, i) => table.at(id).key === `n${i}`));
  t.is(table.at(kept.id).key, `k${2 * rows}`);
});
