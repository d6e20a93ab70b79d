/** Compares streams: entries, ids and counters, idempotency state, groups, consumers and pending entries. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { NodeReply } from '../../protocol/resp/node-reply.js';
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import type { EachElement, KeyDifference } from '../comparison/elements-difference.js';
import { both, type KeyPair, type KeyReader } from '../comparison/key-reader.js';
import { PageSize } from '../comparison/page-size.js';
import { fieldsOf, type ReplyFields } from '../comparison/reply-fields.js';
import { entryFields, PART } from './parts.js';
import { streamPayload } from './rdb.js';
import { streamOf } from './rdb-reader.js';

/** Fields of XINFO STREAM that are compared if both sides have them. */
const STREAM_FIELDS = [
  'length',
  'last-generated-id',
  'max-deleted-entry-id',
  'entries-added',
  'idmp-duration',
  'idmp-maxsize',
];
/** The size of the idempotency state. A server without these fields has no such state. */
const IDEMPOTENCY_FIELDS = ['pids-tracked', 'iids-tracked'];
const ID_PART_MAX = 2n ** 64n - 1n;
/** XPENDING reports idle times, from which delivery times can only be estimated. */
const DELIVERY_TOLERANCE_MS = 1000;

type Result = Promise<Difference | undefined>;
type Entry = readonly [id: Buffer, words: readonly Buffer[]];
type PendingEntry = readonly [id: Buffer, consumer: Buffer | null, idleMs: number, deliveries: NodeReply];

export async function compareStreams(pair: KeyPair): Result {
  const [source, cluster] = await both(pair, async (reader) =>
    fieldsOf(await reader.send(['XINFO', 'STREAM', reader.key])),
  );
  const shared = STREAM_FIELDS.filter((name) => source.has(name) && cluster.has(name));
  return (
    compareFields('', [...shared, ...IDEMPOTENCY_FIELDS], source, cluster) ??
    (await compareEntries(pair)) ??
    (await compareGroups(pair))
  );
}

function compareEntries(pair: KeyPair): Result {
  return compareRanges<Entry>(
    'entry',
    (from, count) =>
      both(pair, async (reader) => (await reader.request('XRANGE', from, '+', 'COUNT', count)) as Entry[]),
    ([id, source], [, cluster]) => {
      for (let at = 0; at < Math.max(source.length, cluster.length); at++) {
        if (at < source.length && cluster.at(at)?.equals(source[at])) continue;
        const what = at % 2 === 0 ? `name of field ${at / 2}` : `field ${excerpt(source[at - 1])}`;
        return mismatch(`entry ${id}, ${what}`, excerpt(source.at(at)), excerpt(cluster.at(at)));
      }
      return undefined;
    },
  );
}

async function compareGroups(pair: KeyPair): Result {
  const groups = await both(pair, async (reader) => byName(await reader.send(['XINFO', 'GROUPS', reader.key])));
  const unmatched = compareNames('group', ...groups);
  if (unmatched !== undefined) return unmatched;
  for (const [text, source] of groups[0]) {
    const name = source.get('name') as Buffer;
    const consumers = await both(pair, async (reader) =>
      byName(await reader.send(['XINFO', 'CONSUMERS', reader.key, name])),
    );
    const difference =
      compareFields(`group ${text}, `, ['last-delivered-id', 'pending'], source, groups[1].get(text)) ??
      compareNames(`group ${text}, consumer`, ...consumers) ??
      (source.get('pending') === 0 ? undefined : await comparePending(pair, name));
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function comparePending(pair: KeyPair, group: Buffer): Result {
  const what = `group ${excerpt(group)}, pending entry`;
  const [sourceClock, clusterClock] = pair.map(({ dataset }) => dataset.clock);
  let toleranceMs = 0;
  const readPages = async (from: string, count: string): Promise<[PendingEntry[], PendingEntry[]]> => {
    const read = async (reader: KeyReader) =>
      (await reader.request('XPENDING', group, from, '+', count)) as PendingEntry[];
    const sentMs = Date.now();
    const pages = await both(pair, read);
    toleranceMs = DELIVERY_TOLERANCE_MS + Date.now() - sentMs + sourceClock.errorMs + clusterClock.errorMs;
    return pages;
  };
  return compareRanges(what, readPages, ([id, ...source], [, ...cluster]) => {
    const [atSource, inCluster] = [source, cluster].map(
      ([owner, , count]) => `${excerpt(owner)} (deliveries: ${count})`,
    );
    if (atSource !== inCluster) return mismatch(`${what} ${id}, consumer`, atSource, inCluster);
    // An entry that XNACK has released has the idle time -1.
    if (source[1] < 0 && cluster[1] < 0) return undefined;
    const apartMs = Math.abs(source[1] - sourceClock.aheadMs - (cluster[1] - clusterClock.aheadMs));
    if (apartMs <= toleranceMs) return undefined;
    const idle = `${what} ${id}, idle time`;
    return { ...mismatch(idle, `${source[1]} ms`, `${cluster[1]} ms`), evidence: idle };
  });
}

/** Pages through rows that begin with a stream id, in ascending order. */
async function compareRanges<Row extends readonly [Buffer, ...NodeReply[]]>(
  what: string,
  readPages: (from: string, count: string) => Promise<[Row[], Row[]]>,
  compareRows: (source: Row, cluster: Row) => Difference | undefined,
): Result {
  const size = new PageSize();
  for (let from: string | undefined = '-'; from !== undefined;) {
    const [source, cluster] = await readPages(from, `${size.count}`);
    for (let at = 0; at < Math.max(source.length, cluster.length); at++) {
      const [sourceId, clusterId] = [source, cluster].map((page) => String(page.at(at)?.[0] ?? 'none'));
      if (sourceId !== clusterId) return mismatch(`${what} id`, sourceId, clusterId);
      const difference = compareRows(source[at], cluster[at]);
      if (difference !== undefined) return difference;
    }
    from = source.length < size.count ? undefined : idAfter(source[source.length - 1][0]);
    size.adapt(source);
  }
  return undefined;
}

/** Returns the next possible id, because Redis before 6.2 has no exclusive ranges. */
function idAfter(id: Buffer): string | undefined {
  const [ms, sequence] = String(id).split('-').map(BigInt);
  if (sequence < ID_PART_MAX) return `${ms}-${sequence + 1n}`;
  return ms < ID_PART_MAX ? `${ms + 1n}-0` : undefined;
}

function compareFields(
  prefix: string,
  names: readonly string[],
  source: ReplyFields,
  cluster: ReplyFields | undefined,
): Difference | undefined {
  for (const name of names) {
    const [atSource, inCluster] = [source, cluster].map((fields) => String(fields?.get(name) ?? 0));
    if (atSource !== inCluster) return mismatch(prefix + name, atSource, inCluster);
  }
  return undefined;
}

function byName(reply: NodeReply): ReadonlyMap<string, ReplyFields> {
  return new Map((reply as NodeReply[]).map(fieldsOf).map((fields) => [excerpt(fields.get('name') as Buffer), fields]));
}

function compareNames(
  what: string,
  source: ReadonlyMap<string, unknown>,
  cluster: ReadonlyMap<string, unknown>,
): Difference | undefined {
  for (const name of source.keys())
    if (!cluster.has(name)) return { reason: `${what} ${name} is missing in the cluster` };
  for (const name of cluster.keys()) if (!source.has(name)) return { reason: `${what} ${name} is only in the cluster` };
  return undefined;
}

export function streamDifference(wanted: EachElement, found: EachElement, nowMs: number): KeyDifference | undefined {
  const canonical = (each: EachElement): Buffer =>
    Buffer.concat(runToCompletion(streamPayload(streamOf(each()), 'redis88', nowMs)));
  if (canonical(wanted).equals(canonical(found))) return undefined;
  const [all, first] = [wanted, found].map((each) => [...each()].filter(({ name }) => name.startsWith(PART.entry)));
  const isPart = first.every(
    (entry, at) => entry.name === all.at(at)?.name && entryFields(entry).equals(entryFields(all[at])),
  );
  return { what: 'other entries, groups or idempotency state', isPart };
}
