/** Builds `DUMP` payloads for a given RDB version, and reports the data that the version cannot represent. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { ARRAY_FORM } from '../../types/array/rdb.js';
import { TIMED_HASH, timedHashHeader, writeTimedField } from '../../types/hash/timed-rdb.js';
import type { StreamFormat } from '../../types/stream/rdb-writer.js';
import type { Stream } from '../../types/stream/stream.js';
import { eachOf } from '../work.js';
import { elementsPayload, streamPayload } from './collection-payload.js';
import { appendFooterInSteps } from './payload.js';
import { PayloadWriter } from './payload-writer.js';

/** The RDB versions of Redis 7.0, 7.4 and 8.8. */
export const RDB_VERSION = { redis70: 10, redis74: 12, redis88: 14 } as const;

/**
 * Kinds of data that an RDB version may be unable to represent. The indexes are sent between nodes, so the list is
 * append-only.
 */
export const LOSSES = ['field-ttls', 'released-entries', 'idempotency', 'array', 'siblings'] as const;
export type Loss = (typeof LOSSES)[number];

export interface VersionedPayload {
  /**
   * The payload as consecutive buffers. Arrays always use the Redis 8.8 format, even if the requested version is older.
   */
  readonly pieces: readonly Buffer[];
  readonly losses: readonly Loss[];
}

export type DumpSource =
  | { readonly type: 'stream'; readonly stream: Stream }
  | { readonly type: Exclude<CollectionType, 'stream'>; readonly each: () => Iterable<Element> };

/** Uses the oldest format that loses nothing, or else the newest that `version` allows. */
export function* versionedPayload(collection: DumpSource, version: number, nowMs: number): Work<VersionedPayload> {
  if (collection.type === 'stream') return yield* versionedStream(collection.stream, version, nowMs);
  const { type, each } = collection;
  if (type === 'hash') return yield* versionedHash(each, version);
  const isLost = type === 'array' && version < ARRAY_FORM.version;
  return { pieces: yield* elementsPayload(type, each()), losses: isLost ? ['array'] : [] };
}

function* versionedHash(each: () => Iterable<Element>, version: number): Work<VersionedPayload> {
  let count = 0;
  let lowestMs = Number.POSITIVE_INFINITY;
  yield* eachOf(each(), ({ expiryMs }) => {
    count++;
    if (expiryMs !== 0) lowestMs = Math.min(lowestMs, expiryMs);
  });
  const hasTtls = Number.isFinite(lowestMs);
  if (!hasTtls || version < TIMED_HASH.version) {
    return { pieces: yield* elementsPayload('hash', each()), losses: hasTtls ? ['field-ttls'] : [] };
  }
  const to = new PayloadWriter();
  yield* eachOf(each(), (field) => writeTimedField(to, field, lowestMs));
  return {
    pieces: yield* appendFooterInSteps([...timedHashHeader(count, lowestMs), ...to.pieces], TIMED_HASH.version),
    losses: [],
  };
}

function* versionedStream(stream: Stream, version: number, nowMs: number): Work<VersionedPayload> {
  const { format, losses } = streamFormatFor(stream, version, nowMs);
  return { pieces: yield* streamPayload(stream, format, nowMs), losses };
}

export function streamFormatFor(
  stream: Stream,
  version: number,
  nowMs: number,
): { format: StreamFormat; losses: Loss[] } {
  const groups = stream.groups();
  const recent: Loss[] = [];
  if (groups.some(({ delivered }) => delivered.released > 0)) recent.push('released-entries');
  if (stream.producers.hasState(nowMs)) recent.push('idempotency');
  const needsLatest = recent.length > 0 || stream.idmpCounts.first > 0;
  if (needsLatest && version >= RDB_VERSION.redis88) return { format: 'redis88', losses: [] };
  // Redis 7.2 added the time at which a consumer was last active. Without it, readers assume the seen time.
  const hasActiveTimes = groups.some((group) => group.consumers().some(({ seenMs, activeMs }) => seenMs !== activeMs));
  return { format: hasActiveTimes && version >= RDB_VERSION.redis74 ? 'redis72' : 'redis70', losses: recent };
}
