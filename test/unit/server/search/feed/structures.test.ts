/** Compares the data structures of the feed with simple models. */
import test from 'ava';
import type { LargeHeader } from '../../../../../cluster/versioning/large-collection.js';
import { ArrivalLog } from '../../../../../server/search/feed/arrival-log.js';
import { DeadlineHeap } from '../../../../../server/search/feed/deadline-heap.js';
import { FirstFields } from '../../../../../server/search/feed/first-fields.js';
import { hashOfKey, mixed } from '../../../../../server/search/feed/hashing.js';
import { PrefixTable } from '../../../../../server/search/feed/prefix-table.js';
import {
  DEPTH_MAX,
  type EntryState,
  FANOUT,
  partsOf,
  VersionTable,
  wholeShard,
} from '../../../../../server/search/feed/version-table.js';
import { ARRIVAL_BYTES, ARRIVAL_LOG_BYTES } from '../../../../../server/search/limits.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';

const STATES: readonly EntryState[] = ['document', 'failure', 'invisible'];

test('a version table gives the digests and entries of every range, however it has grown', (t) => {
  const random = new Prng(SEED);
  const table = new VersionTable(2);
  const model = new Map<string, { key: string; version: number; state: EntryState }>();
  for (const removedShare of [0.1, 0.1, 0.9, 1, 0.3]) {
    for (let number = 0; number < byMode(6000, 80_000); number++) {
      const key = `k${number}`;
      const entry = table.find(1, key);
      if (random.chance(removedShare)) {
        if (entry !== undefined) table.remove(entry);
        model.delete(key);
        continue;
      }
      const [version, state] = [random.below(2 ** 32), random.pick(STATES)];
      table.update(entry ?? table.add(1, key), version | 0, state);
      model.set(key, { key, version, state });
    }
    const path = hashOfKey(random.pick([...model.keys(), 'none']));
    let [range, entries] = [wholeShard(1), [...model.values()]];
    for (;;) {
      const sum = entries.reduce((all, { key, version }) => all ^ mixed(hashOfKey(key), version | 0), 0) >>> 0;
      t.deepEqual(table.digest(range), { count: entries.length, sum });
      const texts = (all: readonly object[]): string => `${all.map((each) => JSON.stringify(each)).sort()}`;
      t.is(texts(table.entries(range)), texts(entries));
      if (range.depth === DEPTH_MAX) break;
      const parts = partsOf(range);
      t.deepEqual(
        table.split(range),
        parts.map((part) => table.digest(part)),
      );
      const shift = 28 - 4 * range.depth;
      range = parts[(path >>> shift) % FANOUT];
      entries = entries.filter(({ key }) => hashOfKey(key) >>> shift === path >>> shift);
    }
    const excluded = new Set(['k1', 'k2', 'k3', 'none']);
    const count = (wanted: EntryState): number =>
      [...model.values()].filter(({ key, state }) => state === wanted && !excluded.has(key)).length;
    t.deepEqual(
      table.count({ shards: Uint8Array.of(1, 1), excluded }, () => 1),
      { documents: count('document'), failures: count('failure') },
    );
  }
});

test('the hashes that replicas compare never change', (t) => {
  t.deepEqual([hashOfKey('doc:1'), mixed(1, 2)], [1673463354, 2117216093]);
});

test('a deadline heap returns exactly the items that are due, in order', (t) => {
  const random = new Prng(SEED);
  const heap = new DeadlineHeap<{ heapIndex: number; ms: number }>();
  const items = Array.from({ length: 100 }, () => ({ heapIndex: -1, ms: Number.POSITIVE_INFINITY }));
  for (let nowMs = 0; nowMs < 1000; nowMs += 10) {
    for (let left = 30; left > 0; left--) {
      const item = random.pick(items);
      item.ms = random.chance(0.2) ? Number.POSITIVE_INFINITY : nowMs + random.below(60);
      heap.set(item, item.ms);
    }
    const expected = items.flatMap(({ ms }) => (ms <= nowMs ? ms : [])).sort((a, b) => a - b);
    const due: number[] = [];
    for (let item = heap.takeDue(nowMs); item !== undefined; item = heap.takeDue(nowMs)) {
      due.push(item.ms);
      item.ms = Number.POSITIVE_INFINITY;
    }
    t.deepEqual(due, expected);
  }
});

test('a prefix table visits each owner of a matching prefix once', (t) => {
  const random = new Prng(SEED);
  const word = (): string => Array.from({ length: random.below(5) }, () => random.pick(['a', 'b', '\xff'])).join('');
  for (let round = 0; round < 200; round++) {
    const owners = Array.from({ length: random.between(1, 6) }, () => [word(), word(), word()]);
    const table = new PrefixTable([...owners.keys()], (at) => owners[at]);
    const key = word() + word();
    const visited: number[] = [];
    table.forEach(key, (at, all) => all.push(at), visited, undefined);
    t.deepEqual(
      visited.sort(),
      [...owners.keys()].filter((at) => owners[at].some((prefix) => key.startsWith(prefix))),
    );
  }
});

test('an arrival log returns all keys since a recent mark, and never a part of them', (t) => {
  const log = new ArrivalLog();
  const arrival = { indexId: 'i', key: 'k'.repeat(1_000), shard: 0, writtenAt: 1 };
  const kept = Math.floor(ARRIVAL_LOG_BYTES / (ARRIVAL_BYTES + arrival.key.length));
  const marks: number[] = [];
  for (let left = 3 * kept; left > 0; left--) {
    marks.push(log.mark());
    log.add(arrival);
  }
  for (const count of [1, kept]) t.is(log.since(marks[marks.length - count])?.length, count);
  t.is(log.since(marks[0]), undefined);
  const last = log.mark();
  for (let left = 3 * kept; left > 0; left--) log.add(arrival);
  t.deepEqual([log.since(last), log.since(log.mark())], [undefined, []]);
});

test('the bound of a first field lapses if the clock goes back', async (t) => {
  const header: LargeHeader = { type: 'hash', hidden: new Map(), grownFrom: new Map() };
  const firstFields = new FirstFields();
  await firstFields.advance('k', header, { nowMs: () => 1000 }, async () => 'm');
  t.deepEqual(
    [1000, 2000, 999].map((nowMs) => firstFields.boundOf('k', header, nowMs)),
    ['m', 'm', undefined],
  );
});
