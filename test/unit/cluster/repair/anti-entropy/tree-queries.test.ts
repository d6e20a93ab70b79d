import test from 'ava';
import * as fc from 'fast-check';
import {
  decodeLeafResponse,
  encodeLeafRequest,
  LeafKeyServer,
} from '../../../../../cluster/repair/anti-entropy/leaf-keys.js';
import { LeafSet } from '../../../../../cluster/repair/anti-entropy/leaf-page.js';
import { PAGE_KEYS, TREE_NODES_MAX } from '../../../../../cluster/repair/anti-entropy/limits.js';
import { MerkleForest } from '../../../../../cluster/repair/anti-entropy/merkle-forest.js';
import { FANOUT, HASH_BYTES, LEAF_COUNT } from '../../../../../cluster/repair/anti-entropy/merkle-tree.js';
import {
  decodeTreeResponse,
  encodeTreeRequest,
  hashesOf,
  INNERS,
  LEAF,
  LEAVES,
  ROOT,
  serveTreeNodes,
  type TreeNodes,
} from '../../../../../cluster/repair/anti-entropy/tree-nodes.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { QueryResponder } from '../../../../../cluster/wire/queries.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { foreignObject, OpenedReplica, PARTITIONS, partitionOfKey } from '../../storage/replica/opened-replica.js';
import { keyspaces } from './tree-snapshots.js';

const PEER = '1'.repeat(40) as NodeId;
const PARTITION = partitionOfKey('key 1');

function filledForest(): MerkleForest {
  const forest = new MerkleForest(PARTITIONS, keyspaces);
  for (let i = 0; i < 200; i++) {
    const partition = partitionOfKey(`key ${i}`);
    if (!forest.isBuilt(partition)) forest.begin(partition);
    forest.found(addressAt(partition, 0, `key ${i}`), foreignObject('ff00000000000001', i + 1, 'v'));
  }
  forest.complete(PARTITION);
  return forest;
}

function responseOf(answerQuery: QueryResponder, body: Buffer): Buffer {
  let given: Buffer | undefined;
  answerQuery(PEER, body, (reply) => {
    given = reply;
  });
  if (given === undefined) throw new Error('there was no answer');
  return given;
}

const requested: TreeNodes[] = [
  { n: 3, partition: PARTITION, level: ROOT, index: 0 },
  { n: 3, partition: PARTITION, level: INNERS, index: 0 },
  { n: 3, partition: PARTITION, level: LEAVES, index: FANOUT - 1 },
  { n: 3, partition: PARTITION, level: LEAF, index: LEAF_COUNT - 1 },
];

test('a tree request returns the hashes of the requested nodes', (t) => {
  const forest = filledForest();
  const answer = responseOf(serveTreeNodes(forest), encodeTreeRequest(requested));
  t.is(answer.length, 4 + (1 + 2 * FANOUT + 1) * HASH_BYTES);
  t.deepEqual(
    decodeTreeResponse(requested, answer),
    requested.map((nodes) => hashesOf(forest, nodes)),
  );
});

test('a tree that is not built or has an unknown N is reported as unusable', (t) => {
  const forest = filledForest();
  const other = ((PARTITION + 1) % PARTITIONS) as Partition;
  const unusable: TreeNodes[] = [
    { n: 3, partition: other, level: ROOT, index: 0 },
    { n: 5, partition: PARTITION, level: INNERS, index: 0 },
  ];
  const answer = responseOf(serveTreeNodes(forest), encodeTreeRequest(unusable));
  t.deepEqual(decodeTreeResponse(unusable, answer), [undefined, undefined]);
});

test('a malformed, oversized or out-of-range tree request gets an empty response', (t) => {
  const answerQuery = serveTreeNodes(filledForest());
  const good = encodeTreeRequest(requested);
  for (let end = 0; end < good.length; end++) t.is(responseOf(answerQuery, good.subarray(0, end)).length, 0);
  t.is(responseOf(answerQuery, Buffer.concat([good, Buffer.of(0)])).length, 0);
  const tooMany = Array.from({ length: TREE_NODES_MAX + 1 }, () => requested[0] as TreeNodes);
  t.is(responseOf(answerQuery, encodeTreeRequest(tooMany)).length, 0);
  for (const wrong of [
    { partition: PARTITIONS as Partition, level: ROOT, index: 0 },
    { partition: PARTITION, level: LEAF, index: LEAF_COUNT },
    { partition: PARTITION, level: LEAVES, index: FANOUT },
    { partition: PARTITION, level: 4 as typeof LEAF, index: 0 },
  ] as const) {
    t.is(responseOf(answerQuery, encodeTreeRequest([{ n: 3, ...wrong }])).length, 0);
  }
});

test('random bytes in tree and leaf messages cause no exception', async (t) => {
  const forest = filledForest();
  const trees = serveTreeNodes(forest);
  const world = new ManualWorld();
  const { replica } = await OpenedReplica.openWarm(world);
  const throttle = { admit: () => Promise.resolve(true) };
  const keys = new LeafKeyServer(world, replica, forest, throttle.admit);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), async (bytes) => {
      const body = Buffer.from(bytes);
      responseOf(trees, body);
      decodeTreeResponse(requested, body);
      decodeLeafResponse(body);
      const answered = new Promise((resolve) => {
        keys.answer(PEER, body, resolve);
      });
      await world.timers.until(answered);
    }),
  );
  const answer = responseOf(trees, encodeTreeRequest(requested));
  for (let end = 0; end < answer.length; end++) t.is(decodeTreeResponse(requested, answer.subarray(0, end)), undefined);
});

function allLeaves(): LeafSet {
  const leaves = new LeafSet();
  for (let leaf = 0; leaf < LEAF_COUNT; leaf++) leaves.add(leaf);
  return leaves;
}

test('leaf keys are paged in order, without duplicates', async (t) => {
  const world = new ManualWorld();
  const forest = new MerkleForest(PARTITIONS, keyspaces);
  const opened = await OpenedReplica.openWarm(world, { observer: forest, memoryBytesMax: 10_000_000 });
  const partition = partitionOfKey('{x}');
  const count = 2 * PAGE_KEYS + 10;
  for (let i = 0; i < count; i++) {
    opened.merge(`{x}${i}`, foreignObject('ff00000000000001', i + 1, 'v'), 0, i % 2);
  }
  const keys = new LeafKeyServer(world, opened.replica, forest, () => Promise.resolve(true));
  const leaves = { n: 3, partition, leaves: allLeaves() };
  const seen: string[] = [];
  let after: { db: number; key: string } | undefined;
  let pages = 0;
  do {
    const body = encodeLeafRequest(leaves, after, undefined);
    const page = decodeLeafResponse(
      await world.timers.until(new Promise<Buffer>((resolve) => keys.answer(PEER, body, resolve))),
    );
    if (page === undefined || page === 'busy') throw new Error('no page');
    pages++;
    for (const { db, key } of page.rows) seen.push(`${db} ${key}`);
    after = page.upTo;
  } while (after !== undefined);
  t.is(pages, 3);
  t.is(seen.length, count);
  t.deepEqual(seen, [...new Set(seen)].sort());
});

test('a throttled leaf request returns busy, and its retry uses the pending admission', async (t) => {
  const world = new ManualWorld();
  const { replica } = await OpenedReplica.openWarm(world);
  const admissions: ((go: boolean) => void)[] = [];
  const throttle = { admit: () => new Promise<boolean>((resolve) => admissions.push(resolve)) };
  const keys = new LeafKeyServer(world, replica, new MerkleForest(PARTITIONS, keyspaces), throttle.admit);
  const body = encodeLeafRequest({ n: 3, partition: PARTITION, leaves: allLeaves() }, undefined, undefined);
  const ask = () =>
    world.timers.until(new Promise<Buffer>((resolve) => keys.answer(PEER, body, resolve))).then(decodeLeafResponse);
  t.is(await ask(), 'busy');
  t.is(await ask(), 'busy');
  t.is(admissions.length, 1);
  admissions[0]?.(true);
  t.deepEqual(await ask(), { rows: [], upTo: undefined });
  t.is(await ask(), 'busy');
  t.is(admissions.length, 2);
});
