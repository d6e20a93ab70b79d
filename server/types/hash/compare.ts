import type { NodeReply } from '../../protocol/resp/node-reply.js';
import { compareByScan } from '../comparison/compare-pages.js';
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import { exactExpiry, expiryMismatch, GONE, isSameExpiry, NEVER } from '../comparison/expiry.js';
import { both, type KeyPair, type KeyReader, keyChanged } from '../comparison/key-reader.js';

export function compareHashes(pair: KeyPair, ttlToleranceMs: number): Promise<Difference | undefined> {
  return compareByScan(pair, 'HLEN', 'HSCAN', async (page) => {
    const fields = page.filter((_, index) => index % 2 === 0);
    const [values, times] = await Promise.all([
      pair[1].request('HMGET', ...fields) as Promise<(Buffer | null)[]>,
      both(pair, (reader) => readFieldExpiries(reader, fields)),
    ]);
    for (const [at, field] of fields.entries()) {
      const value = page[2 * at + 1];
      if (!values[at]?.equals(value)) return mismatch(`field ${excerpt(field)}`, excerpt(value), excerpt(values[at]));
      if (times[0][at] === NEVER && times[1][at] === NEVER) continue;
      const [source, cluster] = [exactExpiry(times[0][at]), exactExpiry(times[1][at])];
      if (source.atMs === GONE || cluster.atMs === GONE) throw keyChanged();
      if (isSameExpiry(source, cluster, ttlToleranceMs)) continue;
      return expiryMismatch(`expiry of field ${excerpt(field)}`, source, cluster);
    }
    return undefined;
  });
}

/** A server without HPEXPIRETIME has no field expiry, so every field is reported as `NEVER`. */
async function readFieldExpiries(reader: KeyReader, fields: readonly Buffer[]): Promise<readonly NodeReply[]> {
  const times = await reader.requestIfSupported('HPEXPIRETIME', 'FIELDS', `${fields.length}`, ...fields);
  if (times === undefined) return fields.map(() => NEVER);
  if (!Array.isArray(times) || times.length !== fields.length) throw keyChanged();
  return times;
}
