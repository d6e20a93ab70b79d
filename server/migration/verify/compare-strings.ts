/** Compares strings, including HyperLogLogs and siblings. */

import { createHash } from 'node:crypto';
import type { Semaphore } from '../../../cluster/background/semaphore.js';
import { DENSE_BYTES, unpackDense } from '../../../cluster/versioning/hyperloglog/registers.js';
import { unpackSparse } from '../../../cluster/versioning/hyperloglog/sparse-runs.js';
import { type Difference, excerpt, longValueText, mismatch } from '../../types/comparison/difference.js';
import { both, type KeyPair, type KeyReader, keyChanged } from '../../types/comparison/key-reader.js';
import { PAGE_BYTES } from '../../types/comparison/page-size.js';

const HLL_MAGIC = 'HYLL';
const HLL_ENCODING_AT = 4;
const HLL_HEADER_BYTES = 16;

export async function compareStrings(
  pair: KeyPair,
  valueBytes: Semaphore,
  ignoresSiblings: boolean,
): Promise<Difference | undefined> {
  const lengths = await both(pair, async (reader) => Number(await reader.request('STRLEN')));
  const longest = Math.max(...lengths);
  // Short strings of different lengths may be two encodings of one HyperLogLog.
  if (longest > PAGE_BYTES && lengths[0] !== lengths[1]) return mismatch('length', ...lengths);
  const [source, cluster] = await valueBytes.run(longest, () => both(pair, (reader) => readValues(reader, longest)));
  if (source[0] !== cluster[0]) return mismatch('value', source[0], cluster[0]);
  if (ignoresSiblings) return undefined;
  if (source.length !== cluster.length) return mismatch('number of siblings', source.length, cluster.length);
  const [sourceSorted, clusterSorted] = [source.sort(), cluster.sort()];
  const at = sourceSorted.findIndex((text, index) => text !== clusterSorted[index]);
  return at < 0 ? undefined : mismatch('sibling', sourceSorted[at], clusterSorted[at]);
}

/** Returns a fingerprint of each sibling, newest first. Equal fingerprints mean equal values. */
async function readValues(reader: KeyReader, length: number): Promise<string[]> {
  if (reader.dataset.isCartwheel) {
    const [, siblings] = (await reader.request('GET', 'CONTEXT')) as [Buffer, Buffer[]];
    if (siblings.length === 0) throw keyChanged();
    return siblings.map((value, at) => valueText(value, at === 0 ? siblings.slice(1) : []));
  }
  if (length <= PAGE_BYTES) {
    const value = await reader.request('GET');
    if (!Buffer.isBuffer(value)) throw keyChanged();
    return [valueText(value)];
  }
  const hash = createHash('sha256');
  for (let offset = 0; offset < length; offset += PAGE_BYTES) {
    hash.update((await reader.request('GETRANGE', `${offset}`, `${offset + PAGE_BYTES - 1}`)) as Buffer);
  }
  return [longValueText(length, hash.digest('hex'))];
}

/** A HyperLogLog is united with those among `siblings`, as in a dump. */
function valueText(value: Buffer, siblings: readonly Buffer[] = []): string {
  const registers = hyperLogLogRegisters(value);
  if (registers === undefined) return excerpt(value);
  for (const other of siblings.map(hyperLogLogRegisters))
    for (const [at, rank] of other?.entries() ?? []) registers[at] = Math.max(registers[at], rank);
  return `HyperLogLog (registers ${createHash('sha256').update(registers).digest('hex').slice(0, 32)})`;
}

/** Equal HyperLogLogs can differ in their encoding and in the count that Redis caches in the header. */
function hyperLogLogRegisters(value: Buffer): Uint8Array | undefined {
  if (value.length <= HLL_HEADER_BYTES || value.length > PAGE_BYTES) return undefined;
  if (value.toString('latin1', 0, HLL_MAGIC.length) !== HLL_MAGIC) return undefined;
  const body = value.subarray(HLL_HEADER_BYTES);
  if (value[HLL_ENCODING_AT] === 1) return unpackSparse(body);
  return value[HLL_ENCODING_AT] === 0 && body.length === DENSE_BYTES ? unpackDense(body) : undefined;
}
