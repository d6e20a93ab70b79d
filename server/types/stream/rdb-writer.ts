/** Writes streams in the layout that `rdb-reader.ts` describes. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { Ranked } from '../../datatypes/ranked.js';
import { PayloadWriter } from '../../datatypes/rdb/payload-writer.js';
import { encodeLength, longLength } from '../../datatypes/rdb/rdb-writer.js';
import type { ValueForm } from '../../datatypes/rdb/value-form.js';
import { eachOf } from '../../datatypes/work.js';
import type { Group } from './group.js';
import { partsOf } from './id.js';
import { type Consumer, deliveries } from './pending-entry.js';
import { NodePacker, type PackedNode } from './rdb-nodes.js';
import { NODES_PER_STEP, streamVersion, UNKNOWN } from './rdb-reader.js';
import type { Stream } from './stream.js';

export type StreamFormat = 'redis70' | 'redis72' | 'redis88';

export const STREAM_FORMS: Readonly<Record<StreamFormat, ValueForm>> = {
  redis70: { type: 19, version: 10 },
  redis72: { type: 21, version: 11 },
  redis88: { type: 27, version: 14 },
};
const NEVER_ACTIVE = Buffer.alloc(8, 0xff);

/** Returns the encoded stream as consecutive buffers. The encoding is deterministic. */
export function* writeStream(stream: Stream, form: ValueForm, nowMs: number): Work<readonly Buffer[]> {
  const to = new PayloadWriter();
  const packer = new NodePacker();
  let nodes = 0;
  for (const entry of stream.from(0)) if (writeNode(to, packer.add(entry)) && ++nodes % NODES_PER_STEP === 0) yield;
  if (writeNode(to, packer.finish())) nodes++;
  yield* writeMetadata(to, stream, stream.length, form, nowMs);
  return [encodeLength(nodes), ...to.pieces];
}

/** Returns whether there was a node. */
export function writeNode(to: PayloadWriter, node: PackedNode | undefined): boolean {
  if (node === undefined) return false;
  to.text(node.id);
  to.string(node.packed);
  return true;
}

/** Writes what follows the nodes. Of its `length` entries, `stream` needs only the first and the last. */
export function* writeMetadata(
  to: PayloadWriter,
  stream: Stream,
  length: number,
  form: ValueForm,
  nowMs: number,
): Work<void> {
  const version = streamVersion(form);
  to.length(length);
  for (const id of [stream.lastId, stream.firstId, stream.deletedId]) to.raw(idParts(id));
  to.raw(longLength(BigInt(stream.added)));
  const groups = stream.groups();
  to.length(groups.length);
  for (const group of groups) yield* writeGroup(to, group, version);
  if (version >= 4) yield* writeProducers(to, stream, nowMs);
}

function* writeGroup(to: PayloadWriter, group: Group, version: number): Work<void> {
  const { entriesRead } = group;
  const consumers = version >= 5 ? group.consumers() : owners(group);
  to.text(group.name);
  to.raw(idParts(group.lastId));
  to.raw(longLength(entriesRead === undefined ? UNKNOWN : BigInt(entriesRead)));
  to.length(group.pending.size);
  yield* eachOf(group.pending, ({ id, consumer, deliveredMs, count }) => {
    to.raw(Buffer.from(id, 'latin1'));
    to.raw(time(consumer ? deliveredMs : 0));
    to.raw(longLength(deliveries(count)));
  });
  to.length(consumers.length);
  for (const { name, seenMs, activeMs, pending } of consumers) {
    to.text(name);
    to.raw(time(seenMs));
    if (version >= 3) to.raw(activeMs === 0 ? NEVER_ACTIVE : time(activeMs));
    to.length(pending.size);
    yield* eachOf(pending, ({ id }) => to.raw(Buffer.from(id, 'latin1')));
  }
  if (version < 5) return;
  to.length(group.delivered.released);
  yield* eachOf(group.delivered, ({ id, consumer }) => {
    if (consumer === undefined) to.raw(Buffer.from(id, 'latin1'));
  });
}

/**
 * Redis before 8.8 rejects a pending entry without an owner, so released entries go to a consumer with an empty name.
 */
function owners(group: Group): readonly Consumer[] {
  const consumers = group.consumers();
  if (group.delivered.released === 0) return consumers;
  const others = consumers.filter(({ name }) => name !== '');
  const pending = new Ranked([...group.pending].filter(({ consumer }) => (consumer?.name ?? '') === ''));
  const { seenMs = 0, activeMs = 0 } = group.consumer('') ?? {};
  return [{ name: '', seenMs, activeMs, pending }, ...others];
}

function* writeProducers(to: PayloadWriter, { producers, idmpCounts }: Stream, nowMs: number): Work<void> {
  const records = producers.records(nowMs);
  to.length(producers.settings.durationSeconds);
  to.length(producers.settings.namesMax);
  to.length(records.length);
  for (const { producer, entries } of records) {
    to.text(producer);
    to.length(entries.length);
    yield* eachOf(entries, ({ name, id }) => {
      to.text(name);
      to.raw(idParts(id));
    });
  }
  to.raw(longLength(BigInt(idmpCounts.first)));
  to.raw(longLength(BigInt(idmpCounts.duplicates)));
}

function time(ms: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64LE(BigInt(ms));
  return bytes;
}

function idParts(id: string): Buffer {
  return Buffer.concat(partsOf(id).map(longLength));
}
