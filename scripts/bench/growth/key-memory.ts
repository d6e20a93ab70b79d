/** Measures a node's memory per key from the difference between two key counts. Runs a GC before each sample. */
import { Cluster, waitForField } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { infoField, infoFields } from '../../harness/processes/send-command.js';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { fillKeys } from '../background/fill.js';
import { collectGarbage, withRecorder } from '../profile/recording.js';
import { processMemory } from '../throughput/memory.js';
import { benchmarkKey } from './axis-runner.js';

const STOP_MS = 120_000;
const VALUE_BYTES = 100;
const IN_FLIGHT = 64;
/** The first sample's key count, as a fraction of the second's. */
const SMALLER_SHARE = 0.25;
/** More memory than a million keys need. */
const NODE_ARGS = ['--maxmemory', '2gb', '--n', '1', '--r', '1', '--w', '1'];
/** Use the longest flush interval, so that nothing is flushed during the measurement. */
const BUFFERED = ['--durability', 'buffer', '--object-flush-ms', '60000'];

/** A node's memory use at a given key count. */
export interface KeyMemory {
  readonly keys: number;
  /** Heap plus off-heap buffers, after a GC. */
  readonly usedBytes: number;
  readonly residentBytes: number;
  /** Bytes that the node counts against `maxmemory`. */
  readonly countedBytes: number;
}

export type KeyMemoryCase = 'cache' | 'buffer';

/** Returns the marginal bytes per key between two samples. */
export function perKey(few: KeyMemory, many: KeyMemory): Omit<KeyMemory, 'keys'> {
  const keys = many.keys - few.keys;
  return {
    usedBytes: (many.usedBytes - few.usedBytes) / keys,
    residentBytes: (many.residentBytes - few.residentBytes) / keys,
    countedBytes: (many.countedBytes - few.countedBytes) / keys,
  };
}

/**
 * Measures cached and buffered keys. The buffered case is capped at 200,000 keys, which must all be written within one
 * flush interval.
 */
export async function measureKeyMemory(keys: number) {
  const buffered = Math.min(keys, 200_000);
  return {
    cache: await measure('cache', keys),
    buffer: await measure('buffer', buffered),
  };
}

export function keyMemoryTable(measured: Readonly<Record<KeyMemoryCase, readonly [KeyMemory, KeyMemory]>>): string {
  const rows = Object.entries(measured).map(([name, [few, many]]) => {
    const { usedBytes, residentBytes, countedBytes } = perKey(few, many);
    return [
      name === 'cache' ? 'in the cache' : 'in the buffer, not yet written',
      `${few.keys.toLocaleString('en-US')}–${many.keys.toLocaleString('en-US')}`,
      ...[usedBytes, residentBytes, countedBytes].map((bytes) => String(Math.round(bytes))),
    ];
  });
  const header = [`bytes per key (key 16, value ${VALUE_BYTES})`, 'keys', 'heap and buffers', 'RSS', 'of maxmemory'];
  return textTable(header, rows);
}

async function measure(which: KeyMemoryCase, keys: number): Promise<[KeyMemory, KeyMemory]> {
  const args = [...NODE_ARGS, ...(which === 'buffer' ? BUFFERED : [])];
  const cluster = await Cluster.start(1, args, { runtimeOf: withRecorder });
  const [node] = cluster.nodes;
  const samples: KeyMemory[] = [];
  let from = 0;
  for (const to of [Math.round(keys * SMALLER_SHARE), keys]) {
    progress(`memory of a key in the ${which}: ${to.toLocaleString('en-US')} keys`);
    await fillKeys([node.port], { from, to, keyOf: benchmarkKey, value: 'x'.repeat(VALUE_BYTES), inFlight: IN_FLIGHT });
    from = to;
    if (which === 'cache') await restartAndWarm(node);
    samples.push(await sampleMemory(node, to));
  }
  await cluster.stop();
  return [samples[0], samples[1]];
}

/** Restarts the node and waits until it has loaded its store, so that keys occupy only the cache. */
async function restartAndWarm(node: NodeProcess): Promise<void> {
  await node.stop(STOP_MS, () => undefined);
  void node.launch();
  await waitForField(node, 'dynamo', 'warm', '1');
}

async function sampleMemory(node: NodeProcess, keys: number): Promise<KeyMemory> {
  await collectGarbage(node);
  const fields = await infoFields(node.port, 'memory');
  const counted = await infoField(node.port, 'dynamo', 'cached_bytes');
  return {
    keys,
    usedBytes: Number(fields.get('allocator_allocated')),
    residentBytes: (node.pid === undefined ? undefined : processMemory(node.pid)?.now) ?? Number.NaN,
    countedBytes: Number(counted),
  };
}
