import test from 'ava';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { Entry } from '../../../../../cluster/storage/cache/entry.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { FlushList } from '../../../../../cluster/storage/journal/flush-list.js';
import { addressAt } from '../../../address-at.js';

const TABLE = new EntryTable();

function entryOf(key: string): Entry {
  return TABLE.add(addressAt(0 as Partition, 0, key), 0);
}

function takeAll(list: FlushList): string[] {
  const keys: string[] = [];
  for (let entry = list.take(); entry !== undefined; entry = list.take()) keys.push(entry.key);
  return keys;
}

test('an entry is due once after the flush period, however often it was written', (t) => {
  const list = new FlushList(TABLE, 1000, () => undefined);
  t.is(list.tickMs, 100);
  const [early, late] = [entryOf('early'), entryOf('late')];
  list.add(early);
  for (let tick = 0; tick < 9; tick++) {
    list.advance();
    t.deepEqual(takeAll(list), []);
    list.add(early);
    if (tick === 4) list.add(late);
  }
  list.advance();
  t.deepEqual(takeAll(list), ['early']);
  list.add(early);
  for (let tick = 0; tick < 4; tick++) list.advance();
  t.deepEqual(takeAll(list), []);
  list.advance();
  t.deepEqual(takeAll(list), ['late']);
  for (let tick = 0; tick < 5; tick++) list.advance();
  t.deepEqual(takeAll(list), ['early']);
});

test('a short flush period has one bucket, and overdue entries are not skipped', (t) => {
  const list = new FlushList(TABLE, 100, () => undefined);
  t.is(list.tickMs, 100);
  for (const key of ['a', 'b', 'c']) {
    list.add(entryOf(key));
    list.advance();
  }
  t.is(list.take()?.key, 'a');
  list.advance();
  t.deepEqual(takeAll(list), ['b', 'c']);
});

test('forEach and makeAllDue cover all entries except those already taken by a batch', (t) => {
  const list = new FlushList(TABLE, 1000, () => undefined);
  const entries = ['a', 'b', 'c', 'd'].map(entryOf);
  for (const entry of entries) {
    list.add(entry);
    list.advance();
  }
  const [, taken] = entries;
  if (taken !== undefined) taken.flushLater = false;
  const visited: string[] = [];
  list.forEach(({ key }) => {
    visited.push(key);
  });
  t.deepEqual(visited, ['a', 'c', 'd']);
  list.makeAllDue();
  t.deepEqual(takeAll(list), ['a', 'c', 'd']);
});
