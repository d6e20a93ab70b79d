import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { partitionOf, slotOf } from '../../../../../cluster/ring/slots.js';
import { HEDGE_MS } from '../../../../../cluster/services/scan/limits.js';
import { decodeScanQuery, encodeScanResponse } from '../../../../../cluster/services/scan/page.js';
import { cursorOf, FIRST_POSITION, type ScanPosition } from '../../../../../cluster/services/scan/scan-position.js';
import { addressAt } from '../../../address-at.js';
import { actorNamed, objectWith } from '../../../scripted-node.js';
import { PARTITIONS } from '../../storage/replica/opened-replica.js';
import { pageOf, ScriptedScan } from './scripted-scan.js';

const COUNTER = 1_000;
const live = (counter: number) => objectWith({ actor: actorNamed('a'), counter, value: 'x' });
const dead = (counter: number) => objectWith({ actor: actorNamed('a'), counter, tombstone: true });
const key = fc.stringMatching(/^[a-h]{1,3}$/);

/** Merges `object` into the local replica of the key. */
function hold(scan: ScriptedScan, name: string, object: Buffer): void {
  const partition = partitionOf(slotOf(Buffer.from(name)), PARTITIONS);
  scan.node.replica.merge(addressAt(partition, 0, name), object, 0, { stored: () => undefined });
}

test('a walk returns every key that exists throughout, despite inserts and deletes between steps', async (t) => {
  const change = fc.record({ key, comes: fc.boolean() });
  const rounds = fc.array(fc.array(change, { maxLength: 6 }), { maxLength: 20 });
  const property = fc.property(
    fc.uniqueArray(key, { maxLength: 30 }),
    fc.uniqueArray(key, { maxLength: 10 }),
    rounds,
    fc.integer({ min: 1, max: 7 }),
    async (stableKeys, others, changes, count) => {
      const scan = await ScriptedScan.open({ nodes: 1 });
      let counter = COUNTER;
      for (const name of [...stableKeys, ...others]) hold(scan, name, live(counter++));
      const known = new Set([...stableKeys, ...others]);
      const returned = new Set<string>();
      let position: ScanPosition | undefined = FIRST_POSITION;
      for (let step = 0; position !== undefined; step++) {
        const result: Awaited<ReturnType<typeof scan.walk.step>> = await scan.settled(
          scan.walk.step({ db: 0 }, position, count),
        );
        if ('code' in result) throw new Error(result.code);
        for (const name of result.keys) returned.add(name);
        t.true(result.next === undefined || cursorOf(result.next) > cursorOf(position), 'the cursor advances');
        position = result.next;
        for (const one of changes[step] ?? []) {
          if (stableKeys.includes(one.key)) continue;
          hold(scan, one.key, one.comes ? live(counter++) : dead(counter++));
          known.add(one.key);
        }
      }
      t.deepEqual(
        stableKeys.filter((name) => !returned.has(name)),
        [],
      );
      t.deepEqual(
        [...returned].filter((name) => !known.has(name)),
        [],
      );
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('a step returns the requested number of keys, and the next step resumes after them', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1 });
  const names = Array.from({ length: 100 }, (_, index) => `k${index}`);
  for (const name of names) hold(scan, name, live(COUNTER));
  const returned: string[] = [];
  let position: ScanPosition | undefined = FIRST_POSITION;
  while (position !== undefined) {
    const result: Awaited<ReturnType<typeof scan.walk.step>> = await scan.settled(
      scan.walk.step({ db: 0 }, position, 7),
    );
    if ('code' in result) throw new Error(result.code);
    if (result.next !== undefined) t.is(result.keys.length, 7);
    returned.push(...result.keys);
    position = result.next;
  }
  t.deepEqual(returned.sort(), names.sort());
  const some = await scan.settled(scan.walk.sampleKeys(0));
  t.true('length' in some && some.length === 16 && some.every((name) => names.includes(name)));
});

test('a walk over many tombstones fetches each row about once', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1, memoryBytesMax: 10_000_000 });
  const names = Array.from({ length: 8_000 }, (_, index) => `k${index}`);
  for (const [index, name] of names.entries()) hold(scan, name, index % 200 === 0 ? live(COUNTER) : dead(COUNTER));
  const { keys, rows } = await walkAll(scan, 10);
  t.is(keys, names.length / 200);
  t.true(rows < 2 * names.length, `${rows} rows were fetched`);
});

test('a walk in steps of a little more than a partition fetches each row about once', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1, memoryBytesMax: 10_000_000 });
  for (let index = 0; index < 100 * PARTITIONS; index++) hold(scan, `k${index}`, live(COUNTER));
  const { keys, rows } = await walkAll(scan, 120);
  t.is(keys, 100 * PARTITIONS);
  t.true(rows < 1.2 * keys, `${rows} rows were fetched`);
});

test('if replicas disagree about a deletion, a quorum read decides', async (t) => {
  const scan = await ScriptedScan.open();
  const [deleted, kept] = ['a', 'e'].map((letter) => nameIn(0, letter));
  hold(scan, deleted, live(COUNTER));
  hold(scan, kept, dead(COUNTER));
  const step = scan.walk.step({ db: 0 }, FIRST_POSITION, 10);
  await scan.scripted.advance(HEDGE_MS);
  const pageAt = ({ partition }: ScanPosition) => pageOf(partition === 0 ? `-${deleted} ${kept}` : '');
  for (const query of scan.scripted.peer(0).queries)
    query.reply(encodeScanResponse(decodeScanQuery(query.body.subarray(1), PARTITIONS)?.positions.map(pageAt) ?? []));
  await scan.scripted.advance(1);
  const reads = scan.scripted.peers.flatMap(({ gets }) => gets);
  t.is(reads.length, 2);
  for (const read of reads) read.reply(read.key === deleted ? dead(COUNTER + 1) : live(COUNTER + 1));
  t.deepEqual(await scan.settled(step), { keys: [kept], next: undefined });
});

/** Counts the keys that a walk returns, and the rows that it fetches. */
async function walkAll(scan: ScriptedScan, count: number): Promise<{ keys: number; rows: number }> {
  const counts = { keys: 0, rows: 0 };
  const pagesOf = scan.responder.pages.bind(scan.responder);
  scan.responder.pages = async (query) => {
    const pages = await pagesOf(query);
    for (const page of pages) counts.rows += page?.rows.length ?? 0;
    return pages;
  };
  let position: ScanPosition | undefined = FIRST_POSITION;
  while (position !== undefined) {
    const result: Awaited<ReturnType<typeof scan.walk.step>> = await scan.settled(
      scan.walk.step({ db: 0 }, position, count),
    );
    if ('code' in result) throw new Error(result.code);
    counts.keys += result.keys.length;
    position = result.next;
  }
  return counts;
}

/** Returns a key name that maps to `partition`. */
function nameIn(partition: number, letter: string): string {
  for (let number = 0; ; number++) {
    const name = `${letter}${number}`;
    if (partitionOf(slotOf(Buffer.from(name)), PARTITIONS) === (partition as Partition)) return name;
  }
}

test('walks over disjoint partitions together return every key once', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1 });
  const names = Array.from({ length: 100 }, (_, index) => `k${index}`);
  for (const name of names) hold(scan, name, live(COUNTER));
  const returned: string[] = [];
  for (const share of [0, 1, 2]) {
    const isWalked = (partition: Partition) => partition % 3 === share;
    let position: ScanPosition | undefined = FIRST_POSITION;
    while (position !== undefined) {
      const result: Awaited<ReturnType<typeof scan.walk.step>> = await scan.settled(
        scan.walk.step({ db: 0 }, position, 7, isWalked),
      );
      if ('code' in result) throw new Error(result.code);
      returned.push(...result.keys);
      position = result.next;
    }
  }
  t.deepEqual(returned.sort(), names.sort());
  t.deepEqual(await scan.settled(scan.walk.step({ db: 0 }, FIRST_POSITION, 7, () => false)), {
    keys: [],
    next: undefined,
  });
});

test('a step requests no more keys than it returns, even from a large partition', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1 });
  for (let index = 0; index < 2_000; index++) hold(scan, `{one}${index}`, live(COUNTER));
  const requested: number[] = [];
  const pagesOf = scan.responder.pages.bind(scan.responder);
  scan.responder.pages = (query) => {
    requested.push(query.rows);
    return pagesOf(query);
  };
  const partition = partitionOf(slotOf(Buffer.from('{one}')), PARTITIONS);
  const result = await scan.settled(scan.walk.step({ db: 0 }, { partition, after: 0 }, 10));
  t.deepEqual('keys' in result && result.keys.length, 10);
  t.deepEqual(requested, [10]);
});
