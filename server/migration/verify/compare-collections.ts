/** Compares lists, sets, sorted sets, hashes and arrays page by page, and returns the first difference. */
import type { NodeReply } from '../../client/node-client.js';
import { type Difference, excerpt, mismatch } from './difference.js';
import { exactExpiry, expiryMismatch, GONE, isSameExpiry, NEVER } from './expiry.js';
import { both, type KeyPair, type KeyReader, keyChanged } from './key-reader.js';
import { PAGE_ELEMENTS_MAX } from './limits.js';
import { PageSize } from './page-size.js';

const ARRAY_INDEX_MAX = 2n ** 64n - 2n;

type Result = Promise<Difference | undefined>;

export function compareLists(pair: KeyPair): Result {
  return compareByRank(pair, 'LLEN', ['LRANGE'], (source, cluster, first) => {
    const at = source.findIndex((element, index) => !element.equals(cluster[index]));
    return at < 0 ? undefined : mismatch(`element ${first + at}`, excerpt(source[at]), excerpt(cluster[at]));
  });
}

export function compareSortedSets(pair: KeyPair): Result {
  return compareByRank(pair, 'ZCARD', ['ZRANGE', 'WITHSCORES'], (source, cluster, first) => {
    for (let at = 0; at < source.length; at += 2) {
      if (source[at].equals(cluster[at]) && scoreOf(source[at + 1]) === scoreOf(cluster[at + 1])) continue;
      const text = (page: readonly Buffer[]): string => `${excerpt(page[at])} with score ${scoreOf(page[at + 1])}`;
      return mismatch(`member at rank ${first + at / 2}`, text(source), text(cluster));
    }
    return undefined;
  });
}

export function compareSets(pair: KeyPair): Result {
  return compareByScan(pair, 'SCARD', 'SSCAN', async (members) => {
    const found = (await pair[1].request('SMISMEMBER', ...members)) as number[];
    const at = found.indexOf(0);
    return at < 0 ? undefined : { reason: `member ${excerpt(members[at])} is missing in the cluster` };
  });
}

export function compareHashes(pair: KeyPair, ttlToleranceMs: number): Result {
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

export async function compareArrays(pair: KeyPair): Result {
  const cursors = await both(pair, async (reader) => String(await reader.request('ARNEXT')));
  const size = new PageSize();
  for (let from = 0n; from <= ARRAY_INDEX_MAX; ) {
    const range = [`${from}`, `${ARRAY_INDEX_MAX}`, 'LIMIT', `${size.count}`];
    const pages = await both(
      pair,
      async (reader) => (await reader.request('ARSCAN', ...range)) as [NodeReply, Buffer][],
    );
    const [source, cluster] = pages;
    for (let at = 0; at < Math.max(source.length, cluster.length); at++) {
      const [ours, theirs] = [source.at(at), cluster.at(at)];
      if (ours && theirs && String(ours[0]) === String(theirs[0]) && ours[1].equals(theirs[1])) continue;
      const [atSource, inCluster] = [ours, theirs].map((one) => (one ? `${excerpt(one[1])} at ${one[0]}` : 'none'));
      return mismatch('element', atSource, inCluster);
    }
    if (source.length < size.count) break;
    from = BigInt(String(source[source.length - 1][0])) + 1n;
    size.adapt(source);
  }
  return cursors[0] === cursors[1] ? undefined : mismatch('next insert index', ...cursors);
}

/** Compares a type whose elements both sides return in the same order. */
async function compareByRank(
  pair: KeyPair,
  lengthCommand: string,
  [rangeCommand, ...options]: readonly string[],
  comparePages: (source: readonly Buffer[], cluster: readonly Buffer[], firstRank: number) => Difference | undefined,
): Result {
  const lengths = await both(pair, async (reader) => Number(await reader.request(lengthCommand)));
  if (lengths[0] !== lengths[1]) return mismatch('number of elements', ...lengths);
  const size = new PageSize();
  for (let first = 0; first < lengths[0]; ) {
    const range = [`${first}`, `${first + size.count - 1}`, ...options];
    const [source, cluster] = await both(
      pair,
      async (reader) => (await reader.request(rangeCommand, ...range)) as Buffer[],
    );
    if (source.length !== cluster.length || source.length === 0) throw keyChanged();
    const difference = comparePages(source, cluster, first);
    if (difference !== undefined) return difference;
    first += size.count;
    size.adapt(source);
  }
  return undefined;
}

/** For unordered types: two collections are equal if they have the same size and one contains the other. */
async function compareByScan(
  pair: KeyPair,
  lengthCommand: string,
  scanCommand: 'SSCAN' | 'HSCAN',
  lookUp: (page: readonly Buffer[]) => Result,
): Result {
  const lengths = await both(pair, async (reader) => Number(await reader.request(lengthCommand)));
  if (lengths[0] !== lengths[1]) return mismatch('number of elements', ...lengths);
  const wordsPerElement = scanCommand === 'HSCAN' ? 2 : 1;
  const size = new PageSize();
  let [cursor, seen] = ['0', 0];
  do {
    const [next, page] = (await pair[0].request(scanCommand, cursor, 'COUNT', `${size.count}`)) as [Buffer, Buffer[]];
    // Redis ignores COUNT for a packed collection, so a page can exceed the argument limit of one command.
    for (let from = 0; from < page.length; from += PAGE_ELEMENTS_MAX * wordsPerElement) {
      const difference = await lookUp(page.slice(from, from + PAGE_ELEMENTS_MAX * wordsPerElement));
      if (difference !== undefined) return difference;
    }
    cursor = String(next);
    seen += page.length / wordsPerElement;
    size.adapt(page);
  } while (cursor !== '0');
  if (seen < lengths[0]) throw keyChanged();
  return undefined;
}

/** A server without HPEXPIRETIME has no field expiry, so every field is reported as `NEVER`. */
async function readFieldExpiries(reader: KeyReader, fields: readonly Buffer[]): Promise<readonly NodeReply[]> {
  const times = await reader.requestIfSupported('HPEXPIRETIME', 'FIELDS', `${fields.length}`, ...fields);
  if (times === undefined) return fields.map(() => NEVER);
  if (!Array.isArray(times) || times.length !== fields.length) throw keyChanged();
  return times;
}

/** Redis 7.0 prints 0.1 as 0.10000000000000001, so scores are compared as numbers. */
function scoreOf(text: Buffer): number {
  return Number(text.toString('latin1').replace('inf', 'Infinity'));
}
