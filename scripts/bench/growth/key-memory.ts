/** Measures a node's memory per key from the difference between two key counts. Runs a GC before each sample. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { localNode } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { infoField, infoFields } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { textTable } from '../../harness/text-table.js';
import { fillKeys } from '../background/fill.js';
import { collectGarbage, recorderFlags } from '../profile/recording.js';
import { processMemory } from '../throughput/memory.js';
import type { Progress } from '../throughput/rounds.js';
import { benchmarkKey } from './axis-runner.js';

const READY_MS = 60_000;
const WARM_TIMEOUT_MS = 300_000;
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
export async function measureKeyMemory(dir: string, keys: number, progress: Progress) {
  const buffered = Math.min(keys, 200_000);
  return {
    cache: await measure(dir, 'cache', keys, progress),
    buffer: await measure(dir, 'buffer', buffered, progress),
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

async function measure(
  dir: string,
  which: KeyMemoryCase,
  keys: number,
  progress: Progress,
): Promise<[KeyMemory, KeyMemory]> {
  const [port = 0, peerPort = 0] = await freePorts(2);
  const own = join(dir, `memory-${which}`);
  const socketPath = join(dir, `${which}-recorder`);
  const plain = localNode(own, { port, peerPort }, [...NODE_ARGS, ...(which === 'buffer' ? BUFFERED : [])]);
  const node = new NodeProcess({ ...plain.start, runtimeFlags: recorderFlags(socketPath) });
  process.once('exit', () => node.signal('SIGKILL'));
  void node.launch();
  await node.ready(0, READY_MS);
  const samples: KeyMemory[] = [];
  let from = 0;
  for (const to of [Math.round(keys * SMALLER_SHARE), keys]) {
    progress(`memory of a key in the ${which}: ${to.toLocaleString('en-US')} keys`);
    await fillKeys([port], { from, to, keyOf: benchmarkKey, value: 'x'.repeat(VALUE_BYTES), inFlight: IN_FLIGHT });
    from = to;
    if (which === 'cache') await restartAndWarm(node, socketPath);
    samples.push(await sampleMemory(node, socketPath, to));
  }
  await node.stop(STOP_MS, () => undefined);
  const [few, many] = samples;
  if (few === undefined || many === undefined) throw new Error('expected two memory samples');
  return [few, many];
}

/** Restarts the node and waits until it has loaded its store, so that keys occupy only the cache. */
async function restartAndWarm(node: NodeProcess, socketPath: string): Promise<void> {
  await node.stop(STOP_MS, () => undefined);
  rmSync(socketPath, { force: true });
  void node.launch();
  await node.ready(0, READY_MS);
  await waitUntil(
    'the node has read its store',
    WARM_TIMEOUT_MS,
    async () => (await infoField(node.port, 'dynamo', 'warm')) === '1' || 'still loading',
  );
}

async function sampleMemory(node: NodeProcess, socketPath: string, keys: number): Promise<KeyMemory> {
  await collectGarbage(socketPath);
  const fields = await infoFields(node.port, 'memory');
  const counted = await infoField(node.port, 'dynamo', 'cached_bytes');
  return {
    keys,
    usedBytes: Number(fields.get('used_memory')),
    residentBytes: (node.pid === undefined ? undefined : processMemory(node.pid)?.now) ?? Number.NaN,
    countedBytes: Number(counted),
  };
}
