/**
 * Measures an anti-entropy exchange between two RocksDB replicas, one of which has missed some writes.
 *
 * Half of the missed writes are new keys and half are updates. Exits with 1 if the replicas still differ. Both nodes
 * run in one process, and the traffic they would send is counted.
 */

import { join } from 'node:path';
import { Keyspaces } from '../../cluster/placement/keyspaces/keyspaces.js';
import { nodeClock } from '../../cluster/ports/node-clock.js';
import { nodeRandom } from '../../cluster/ports/node-random.js';
import { NodeTimers } from '../../cluster/ports/node-timers.js';
import type { Partition } from '../../cluster/ring/slots.js';
import { openRocksStore } from '../../cluster/storage/disk/rocks-store.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { encodeObject } from '../../cluster/versioning/codec.js';
import { LoopNode, Traffic } from '../../test/unit/cluster/repair/anti-entropy/loop-cluster.js';
import { integer, type Values } from '../harness/flags.js';
import { scratchDir } from '../harness/processes/launcher.js';
import { defineScript } from '../harness/script.js';

const HOSTS = ['a', 'b'];
const FILL_BATCH_SIZE = 1_000;
const ACTOR = 'f100000000000001' as ActorId;

const FLAGS = {
  keys: integer('keys of each replica').or(1_000_000),
  missed: integer('writes that one replica has missed', 0).or(1000),
  'value-bytes': integer('value size', 0).or(100),
  partitions: integer('partitions of the ring').or(256),
};

const silent = { debug: () => undefined, info: () => undefined, warn: console.warn, error: console.error };
const world = {
  clock: nodeClock,
  timers: new NodeTimers(),
  random: nodeRandom,
  latencies: { recorder: () => ({ record: () => undefined }) },
  log: silent,
};
const keyspaces = new Keyspaces([
  { prefix: '', n: 2, r: 1, w: 1, sloppy: true, reconcile: 'newest', durability: 'log' },
]);

async function run(flags: Values<typeof FLAGS>): Promise<void> {
  const { keys: keyCount, missed: missedCount, partitions: partitionCount } = flags;
  const value = Buffer.alloc(flags['value-bytes'], 'v');
  const options = { keyspaces, partitionCount, memoryBytesMax: 64 * 2 ** 20 };
  const nodes = [await open(0, options), await open(1, options)] as const;
  const [first, second] = nodes;
  await fill(nodes, keyCount, missedCount, value);
  const traffic = new Traffic();
  first.connect(nodes, traffic);
  second.connect(nodes, traffic);
  const startedMs = Date.now();
  const [report] = (await first.antiEntropy?.exchangeNow()) ?? [];
  const seconds = (Date.now() - startedMs) / 1000;
  const { exchange_keys_pulled: pulled, exchange_keys_pushed: pushed, exchange_tree_bytes: treeBytes } = first.counters;
  const isEqual = rootsOf(first, partitionCount) === rootsOf(second, partitionCount);
  console.log(
    `${keyCount} keys of ${value.length} bytes in ${partitionCount} partitions; ${missedCount} missed by one`,
  );
  console.log(`repaired: ${pulled} pulled, ${pushed} pushed, in ${seconds.toFixed(1)} s (${report?.fault ?? 'whole'})`);
  console.log(`objects moved: ${traffic.objects}, ${traffic.objectBytes} bytes`);
  console.log(`overhead: ${traffic.otherBytes} bytes in ${traffic.messages} messages; trees and keys: ${treeBytes}`);
  console.log(isEqual ? 'the replicas are equal' : 'THE REPLICAS DIFFER');
  for (const node of nodes) {
    await node.close();
    await node.store.close();
  }
  process.exitCode = isEqual ? 0 : 1;
}

async function open(index: number, options: Parameters<typeof LoopNode.open>[4]): Promise<LoopNode> {
  const store = await openRocksStore(join(scratchDir(), 'store'));
  return LoopNode.open(world, store, HOSTS, index, options);
}

/** Fills both replicas, leaving `missedCount` evenly spaced keys missing or stale on the first. */
async function fill([first, second]: readonly LoopNode[], keyCount: number, missedCount: number, value: Buffer) {
  const every = Math.floor(keyCount / missedCount);
  for (let from = 0; from < keyCount; from += FILL_BATCH_SIZE) {
    const writes: Promise<void>[] = [];
    for (let i = from; i < Math.min(keyCount, from + FILL_BATCH_SIZE); i++) {
      const key = `key:${String(i).padStart(12, '0')}`;
      const isMissed = i % every === 0 && i / every < missedCount;
      const isNew = isMissed && (i / every) % 2 === 0;
      const old = objectOf(2 * i + 1, value);
      if (!isNew) writes.push(first.hold(key, old));
      writes.push(second.hold(key, isMissed ? objectOf(2 * i + 2, value) : old));
    }
    await Promise.all(writes);
  }
}

function objectOf(counter: number, value: Buffer): Buffer {
  const dot = { actor: ACTOR, counter };
  const sibling = { dot, tombstone: false, expiryMs: 0, value };
  return encodeObject({ clock: new Map([[ACTOR, counter]]), siblings: [sibling] });
}

function rootsOf(node: LoopNode, partitionCount: number): string {
  const status = Array.from({ length: partitionCount }, (_, i) => node.antiEntropy?.status(i as Partition)[0]);
  return status.map((sync) => `${sync?.root} ${sync?.keys}`).join('\n');
}

export const script = defineScript(FLAGS, run);
