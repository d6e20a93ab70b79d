/**
 * Generates seeded random request bodies for the peer protocol. They are mostly well-formed, so that later corruption
 * reaches deep into the decoders.
 */

import { encodeGossip } from '../../cluster/membership/gossip-message.js';
import { encodeConfigRequest } from '../../cluster/replicated-config/config-message.js';
import { Address } from '../../cluster/ring/address.js';
import { Partitioner } from '../../cluster/ring/partitioner.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import type { Partition } from '../../cluster/ring/slots.js';
import { encodeRequest, type ForwardedRequest } from '../../cluster/routing/forward-message.js';
import { encodeMessage } from '../../cluster/services/blocking/blocking-message.js';
import { encodeUpdate, MessageBatch } from '../../cluster/services/pubsub/message.js';
import { TOPIC_KINDS } from '../../cluster/services/pubsub/topics.js';
import { encodeScanQuery } from '../../cluster/services/scan/page.js';
import { bitfieldUpdate } from '../../cluster/updates/bitfield.js';
import type { OperationUpdate } from '../../cluster/updates/operation.js';
import { appendUpdate, GETDEL_UPDATE, setBitUpdate, setRangeUpdate } from '../../cluster/updates/string-operations.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { encodeObject } from '../../cluster/versioning/codec.js';
import { encodeCounter } from '../../cluster/versioning/format-10/counter.js';
import { COUNTER } from '../../cluster/versioning/kinds.js';
import type { Sibling } from '../../cluster/versioning/object.js';
import { encodeStamp } from '../../cluster/wire/forward-stamp.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import type { Prng } from '../simulation/world/prng.js';

const US_PER_MS = 1000;
const KEYS = 20;
const HUGE = Number.MAX_SAFE_INTEGER;
/** Used as the partition count: with one slot per partition, any slot can be addressed. */
const SLOTS = 16_384;

/** Returns a random partition, occasionally out of range. */
function anyPartition(prng: Prng, count: number): number {
  return prng.chance(0.05) ? prng.pick([count, 65_535]) : prng.below(count);
}

function anyKey(prng: Prng): string {
  return prng.chance(0.05) ? 'k'.repeat(prng.pick([0, 65_536, 65_537, 200_000])) : `peer${prng.below(KEYS)}`;
}

function anyActor(prng: Prng): ActorId {
  return `${prng.pick(['00', '01', '7f', '80', 'ff'])}${'0'.repeat(14)}` as ActorId;
}

/** Returns a timestamp for a dot: past, current, or further in the future than a node accepts. */
function anyTime(prng: Prng): number {
  const nowUs = Date.now() * US_PER_MS;
  return prng.pick([0, 1, nowUs - 1_000_000, nowUs, nowUs + 1_000_000, nowUs + 3_600_000_000, HUGE]);
}

function anyCounterValue(prng: Prng): Buffer {
  const unit = (): bigint => prng.pick([0n, 1n, 255n, 2n ** 63n, 10n ** 40n]);
  const actors = Array.from({ length: prng.below(4) }, () => anyActor(prng));
  return encodeCounter({
    epoch: prng.chance(0.5) ? undefined : { actor: anyActor(prng), counter: anyTime(prng) },
    scale: prng.pick([0, 17]),
    base: prng.chance(0.3) ? -unit() : unit(),
    totals: new Map(actors.map((actor) => [actor, { added: unit(), subtracted: unit() }])),
    expirySetAt: prng.pick([0, HUGE]),
  });
}

/** Returns a well-formed stored object, sometimes with counters or several siblings. */
export function anyObject(prng: Prng): Buffer {
  const clock = new Map<ActorId, number>();
  for (let left = prng.below(4); left >= 0; left--) clock.set(anyActor(prng), anyTime(prng));
  const siblings = [...clock].slice(0, prng.pick([0, 1, 1, 1, 3])).map(([actor, counter]): Sibling => {
    const isCounter = prng.chance(0.3);
    const tombstone = !isCounter && prng.chance(0.2);
    const value = isCounter ? anyCounterValue(prng) : tombstone ? Buffer.alloc(0) : prng.bytes(prng.below(40));
    return {
      dot: { actor, counter },
      tombstone,
      ...(isCounter ? { kind: COUNTER } : undefined),
      expiryMs: prng.pick([0, 1, HUGE]),
      value,
    };
  });
  siblings.sort((a, b) => b.dot.counter - a.dot.counter || (a.dot.actor < b.dot.actor ? 1 : -1));
  return encodeObject({ clock, siblings });
}

/** The body of a PUT. */
export function putBody(prng: Prng, partitionCount: number, object = anyObject(prng)): Buffer {
  const key = Buffer.from(anyKey(prng));
  const fields = Buffer.alloc(8);
  fields.writeUInt16LE(anyPartition(prng, partitionCount), 0);
  fields[2] = prng.chance(0.1) ? prng.below(256) : 0;
  fields[3] = prng.chance(0.1) ? prng.below(256) : prng.below(3);
  fields.writeUInt32LE(prng.chance(0.05) ? prng.next() : key.length, 4);
  return Buffer.concat([fields, key, object]);
}

/** The body of a PUT_TOGETHER. */
export function groupBody(prng: Prng, partitionCount: number): Buffer {
  const target = prng.chance(0.7) ? Buffer.alloc(20) : prng.bytes(20);
  const durability = Buffer.from([prng.chance(0.1) ? prng.below(256) : prng.below(3)]);
  const rows = Array.from({ length: prng.below(5) }, () => {
    const [key, object] = [Buffer.from(anyKey(prng)), anyObject(prng)];
    const fields = Buffer.alloc(11);
    fields.writeUInt16LE(anyPartition(prng, partitionCount), 0);
    fields[2] = prng.chance(0.1) ? prng.below(256) : 0;
    fields.writeUInt32LE(prng.chance(0.05) ? prng.next() : key.length, 3);
    fields.writeUInt32LE(prng.chance(0.05) ? prng.next() : object.length, 7);
    return Buffer.concat([fields, key, object]);
  });
  return Buffer.concat([target, durability, ...rows]);
}

/** The body of a GET. */
export function getBody(prng: Prng, partitionCount: number): Buffer {
  const fields = Buffer.alloc(7);
  fields.writeUInt16LE(anyPartition(prng, partitionCount), 0);
  fields[2] = prng.chance(0.1) ? prng.below(256) : 0;
  fields.writeUInt32LE(prng.next(), 3);
  return Buffer.concat([fields, Buffer.from(anyKey(prng))]);
}

function anyOperation(prng: Prng): OperationUpdate {
  const value = prng.bytes(prng.below(30));
  switch (prng.below(5)) {
    case 0:
      return appendUpdate(value, prng.pick([0, 100, 2 ** 32 - 1]));
    case 1:
      return setRangeUpdate(prng.pick([0, 1000, 2 ** 29, 2 ** 32 - 1]), value);
    case 2:
      return setBitUpdate(prng.pick([0, 2 ** 32, HUGE]), 1);
    case 3:
      return GETDEL_UPDATE;
    default: {
      const step = () => ({
        kind: prng.pick(['get', 'set', 'incrby'] as const),
        signed: prng.chance(0.5),
        bits: prng.between(1, 63),
        offset: prng.pick([0, 7, 1000, 2 ** 32]),
        value: prng.pick([0n, -1n, 2n ** 62n]),
        overflow: prng.pick(['wrap', 'sat', 'fail'] as const),
      });
      return bitfieldUpdate(Array.from({ length: prng.below(20) }, step));
    }
  }
}

/** The body of a FORWARD. */
export function forwardBody(prng: Prng): Buffer {
  const db = prng.chance(0.05) ? prng.below(256) : 0;
  const address = new Address(prng.below(SLOTS) as Partition, db, anyKey(prng));
  const context = prng.chance(0.5) ? undefined : new Map([[anyActor(prng), anyTime(prng)]]);
  const value = prng.bytes(prng.below(30));
  const expiryMs = prng.pick([0, 1, HUGE]);
  const isRetry = prng.chance(0.3);
  const acceptedAt = prng.pick([0, 1, anyTime(prng)]);
  const requests: ForwardedRequest[] = [
    { address, kind: 'get' },
    { address, kind: 'put', context, written: { tombstone: false, expiryMs, value }, acceptedAt },
    { address, kind: 'modify', acceptedAt, isRetry, change: { kind: 'delete', context } },
    { address, kind: 'modify', acceptedAt, isRetry, change: { kind: 'expire', condition: prng.below(16), expiryMs } },
    { address, kind: 'modify', acceptedAt, isRetry, change: anyOperation(prng) },
    {
      address,
      kind: 'modify',
      acceptedAt,
      isRetry,
      change: {
        kind: 'increment',
        by: { units: prng.pick([1n, -(2n ** 63n), 10n ** 60n]), scale: 0 },
        isFloat: prng.chance(0.5),
      },
    },
    {
      address,
      kind: 'modify',
      acceptedAt,
      isRetry,
      change: { kind: 'set', condition: 'absent', keepExpiry: true, expiryMs, value, context, returnsPrevious: true },
    },
  ];
  const sentUs = prng.pick([0, HUGE, performance.now() * US_PER_MS]);
  const stamp = encodeStamp({ process: prng.below(3), sentUs, withinMs: prng.pick([0, 1000, 2 ** 32 - 1]) });
  return Buffer.concat([stamp, encodeRequest(prng.pick(requests), SLOTS)]);
}

/** The body of a QUERY. Membership updates are never valid, so they cannot change the cluster. */
export function queryBody(prng: Prng, partitionCount: number): Buffer {
  const kinds = Object.values(QUERY_KIND);
  const kind = prng.chance(0.05) ? prng.below(256) : prng.pick(kinds);
  const partition = Buffer.alloc(2);
  partition.writeUInt16LE(anyPartition(prng, partitionCount));
  const counts = Buffer.alloc(6, 0xff);
  const bodies: Partial<Record<number, () => Buffer>> = {
    [QUERY_KIND.treeNodes]: () => Buffer.concat([Buffer.of(prng.below(4)), counts.subarray(0, 2), prng.bytes(30)]),
    [QUERY_KIND.scan]: () =>
      encodeScanQuery({
        db: 0,
        rows: prng.pick([0, 1, 100, 65_535]),
        positions: Array.from({ length: prng.pick([0, 1, 300]) }, () => ({
          partition: prng.below(partitionCount) as Partition,
          after: prng.pick([0, 2 ** 38, HUGE]),
        })),
      }),
    [QUERY_KIND.pull]: () => Buffer.concat([partition, Buffer.of(prng.below(2), 0), prng.bytes(prng.below(20))]),
    [QUERY_KIND.reap]: () =>
      Buffer.concat([Buffer.of(prng.below(4)), partition, counts.subarray(0, 2), prng.bytes(60)]),
    [QUERY_KIND.leafKeys]: () => Buffer.concat([Buffer.of(prng.below(4)), partition, prng.bytes(200)]),
    [QUERY_KIND.gossip]: () => gossip(prng),
    [QUERY_KIND.libraries]: () => libraries(prng),
    [QUERY_KIND.users]: () => libraries(prng),
    [QUERY_KIND.waiting]: () => waiting(prng),
    [QUERY_KIND.messages]: () => messages(prng),
  };
  const body = prng.chance(0.7) ? (bodies[kind]?.() ?? prng.bytes(prng.below(50))) : prng.bytes(prng.below(300));
  return Buffer.concat([Buffer.of(kind), body]);
}

/** Returns a batch of pub/sub messages or a subscription update. */
function messages(prng: Prng): Buffer {
  if (prng.chance(0.5)) {
    const batch = new MessageBatch();
    for (let left = prng.below(20); left > 0; left--) batch.add('channel', anyKey(prng), prng.bytes(prng.below(50)));
    return Buffer.from(batch.take().subarray(1));
  }
  const topics = Array.from({ length: prng.below(50) }, () => ({
    kind: prng.pick(TOPIC_KINDS),
    name: anyKey(prng),
    count: prng.pick([0, 1, 2 ** 32 - 1]),
  }));
  return encodeUpdate({
    process: prng.below(3),
    part: prng.pick(['first', 'further', 'last', 'change'] as const),
    topics,
  });
}

/** Returns a message that registers or unregisters blocked clients, or wakes a nonexistent one. */
function waiting(prng: Prng): Buffer {
  const entries = Array.from({ length: prng.below(50) }, () => ({
    id: prng.pick([1, 2, anyTime(prng)]),
    type: prng.pick(['list', 'zset'] as const),
    address: new Partitioner(SLOTS).addressOf(prng.below(3), Buffer.from(anyKey(prng))),
  }));
  return encodeMessage(
    prng.pick([
      { kind: 'enter', entries } as const,
      { kind: 'leave', entries } as const,
      { kind: 'call', id: 1 } as const,
    ]),
  );
}

/** Returns a replicated config message with function libraries. Some are valid and may remain loaded. */
function libraries(prng: Prng): Buffer {
  const versions = Array.from({ length: prng.below(5) }, () => {
    const name = `lib${prng.below(5)}`;
    const text = Buffer.from(`#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`);
    const node = '0a'.repeat(20) as NodeId;
    return [
      name,
      { stamp: anyTime(prng), node, text: prng.chance(0.3) ? undefined : prng.pick([text, prng.bytes(40)]) },
    ] as const;
  });
  const part = { flushedUpTo: prng.chance(0.1) ? anyTime(prng) : 0, versions: new Map(versions) };
  return encodeConfigRequest(prng.chance(0.5) ? { kind: 'news', part } : { kind: 'list others', summary: part });
}

function gossip(prng: Prng): Buffer {
  const flags = { isFresh: prng.chance(0.5), scheme: 'neighbours', isTentative: true } as const;
  const introduction = { flags, founders: prng.bytes(20) };
  const junk = Array.from({ length: prng.below(5) }, () => prng.bytes(prng.below(100)));
  return encodeGossip(
    prng.pick([
      {
        step: 'digest' as const,
        ...introduction,
        history: prng.bytes(8),
        events: prng.next(),
        ownerships: prng.bytes(8),
      },
      { step: 'give' as const, ...introduction, events: junk, ownerships: junk, dots: [], nodes: [] },
      { step: 'parcel' as const, events: junk, ownerships: junk },
      { step: 'refused' as const, text: 'x'.repeat(prng.pick([0, 100, 100_000])) },
      { step: 'same' as const },
    ]),
  );
}
