/** Compares filters chunk by chunk. The bits per item are ignored, because logarithms differ in their last bit. */
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import { both, type KeyPair, type KeyReader, keyChanged, UnreadableKey } from '../comparison/key-reader.js';
import { decodeHeader } from './chunk-header.js';
import { type Chain, sumOf } from './layer.js';

export async function compare(pair: KeyPair): Promise<Difference | undefined> {
  const chains = await both(pair, readChain);
  const [ofSource, ofCluster] = chains.map(propertiesOf);
  for (const [at, [what, value]] of ofSource.entries())
    if (value !== ofCluster[at][1]) return mismatch(what, value, ofCluster[at][1]);
  const bytes = sumOf(chains[0].layers, ({ bits }) => bits / 8);
  for (let offset = 0; offset < bytes;) {
    const chunks = await both(pair, (reader) => chunkAt(reader, offset + 1));
    // Releases of RedisBloom differ in the size of a chunk.
    const length = Math.min(chunks[0].length, chunks[1].length);
    const [source, cluster] = chunks.map((chunk) => chunk.subarray(0, length));
    if (!source.equals(cluster)) return mismatch(`bits from byte ${offset} on`, excerpt(source), excerpt(cluster));
    offset += length;
  }
  return undefined;
}

async function chunkAt(reader: KeyReader, iterator: number): Promise<Buffer> {
  const reply = await reader.request('BF.SCANDUMP', String(iterator));
  const chunk = Array.isArray(reply) ? reply[1] : undefined;
  if (!Buffer.isBuffer(chunk) || chunk.length === 0) throw keyChanged();
  return chunk;
}

async function readChain(reader: KeyReader): Promise<Chain> {
  const chain = decodeHeader(await chunkAt(reader, 0));
  if (typeof chain === 'string') throw new UnreadableKey(chain);
  return chain;
}

/** The number of layers comes first, so that lists of different lengths differ there. */
function propertiesOf({ layers, isScaling, expansion }: Chain): (readonly [what: string, value: string | number])[] {
  return [
    ['layers', layers.length],
    ['expansion', isScaling ? expansion : 'none'],
    ...layers.flatMap(({ capacity, errorRate, bits, hashes, items }, at) =>
      Object.entries({ capacity, 'error rate': errorRate, bits, hashes, items }).map(
        ([what, value]) => [`${what} of layer ${at + 1}`, value] as const,
      ),
    ),
  ];
}
