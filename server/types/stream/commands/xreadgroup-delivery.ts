import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { type KeyCall, type KeyFunction, NOT_NEXT } from '../../../datatypes/key-type.js';
import type { Group } from '../group.js';
import { idText } from '../id.js';
import { entriesReadAt } from '../lag.js';
import { entryId } from '../parts.js';
import { deliveries, idleMs, isIdle, type Pending } from '../pending-entry.js';
import { STREAM, type Stream } from '../stream.js';
import { firstOf, writeEntries, writeEntry } from './entry-replies.js';

/**
 * A read that finds nothing updates the consumer's seen time at most this often, because that is a replicated write.
 */
export const SEEN_INTERVAL_MS = 1000;

type Run = (stream: Stream, group: Group, call: KeyCall) => void;

export function noGroupError(key: string | undefined, name: string): string {
  return `NOGROUP No such key '${key}' or consumer group '${name}' in XREADGROUP with GROUP option`;
}

/** Wraps `run` with a lookup of the consumer group named in the arguments. */
function onGroup(run: Run): KeyFunction<Stream> {
  return {
    type: STREAM,
    run(stream, call) {
      const [, key, name, , id] = call.args.map((word) => word.toString('latin1'));
      const group = stream.group(name ?? '');
      if (group === undefined) return noGroupError(key, name);
      if (id === '>') return readUndelivered(run, stream, group, call);
      run(stream, group, call);
      return undefined;
    },
  };
}

function* readUndelivered(run: Run, stream: Stream, group: Group, call: KeyCall): Work<string | undefined> {
  if (group.late === undefined) yield* stream.findLate(group);
  const { mayTake } = call;
  if (mayTake && firstOf(stream.unreadBy(group), 1).some(({ dot }) => !mayTake(dot.counter))) return NOT_NEXT;
  run(stream, group, call);
  return undefined;
}

/**
 * The internal call `xreadgroup key group consumer id count noack waiting`. The id `>` reads undelivered entries. A
 * 16-byte id reads the consumer's pending entries after it. An empty id only checks that the group exists.
 */
export const readOfGroup = onGroup((stream, group, call) => {
  const { args, out } = call;
  const id = args[4].toString('latin1');
  if (id === '') out.ok();
  else if (id === '>') readNew(stream, group, call);
  else readHistory(stream, group, id, call);
});

/** The name under which `claimOfGroup` is registered. */
export const CLAIM = 'xreadgroup claim';

/**
 * The internal call `xreadgroup claim key group consumer > count noack waiting idle-ms`. Claims entries pending for at
 * least `idle-ms`, then reads new ones. If there are none, replies with the ms until an entry becomes claimable, or
 * null.
 */
export const claimOfGroup = onGroup((stream, group, call) => {
  const { args, out, nowMs } = call;
  const minIdleMs = Number(args[8].toString('latin1'));
  const limit = countIn(args);
  const idle: Pending[] = [];
  let nextMs: number | undefined;
  stream.require(() =>
    firstOf(group.delivered, limit).flatMap((each) => (isIdle(each, nowMs, minIdleMs) ? each.id : [])),
  );
  for (const pending of group.delivered) {
    if (idle.length >= limit) break;
    if (stream.entry(pending.id) === undefined) continue;
    if (!isIdle(pending, nowMs, minIdleMs)) {
      nextMs = pending.deliveredMs + minIdleMs - nowMs;
      break;
    }
    idle.push(pending);
  }
  const consumer = args[3].toString('latin1');
  if (idle.length > 0) group.touch(consumer, nowMs, true);
  for (const { id, count } of idle) group.assign(id, consumer, nowMs, count + 1);
  const entries = deliverNew(stream, group, call, limit - idle.length);
  if (idle.length + entries.length === 0) {
    if (nextMs === undefined) out.nullBulk();
    else out.integer(nextMs);
    return;
  }
  out.array(idle.length + entries.length);
  for (const pending of idle) {
    const entry = stream.entry(pending.id) as Element;
    writeEntry(out, entry, [idleMs(pending, nowMs), deliveries(pending.count)]);
  }
  for (const entry of entries) writeEntry(out, entry, [0, 0]);
});

function countIn(args: readonly Buffer[]): number {
  return Number(args[5].toString('latin1')) || Number.POSITIVE_INFINITY;
}

function readNew(stream: Stream, group: Group, call: KeyCall): void {
  const entries = deliverNew(stream, group, call, countIn(call.args));
  if (entries.length === 0) call.out.nullBulk();
  else writeEntries(call.out, entries);
}

/** Delivers up to `limit` of the group's undelivered entries to the consumer. */
function deliverNew(stream: Stream, group: Group, { args, nowMs }: KeyCall, limit: number): readonly Element[] {
  const entries = firstOf(stream.unreadBy(group), limit);
  const consumer = args[3].toString('latin1');
  if (entries.length === 0) {
    const isWaiting = args[7].length > 0;
    if (!isWaiting && nowMs - (group.consumer(consumer)?.seenMs ?? 0) >= SEEN_INTERVAL_MS) group.touch(consumer, nowMs);
    return entries;
  }
  const mustAcknowledge = args[6].length === 0;
  group.touch(consumer, nowMs, mustAcknowledge);
  for (const entry of entries) {
    const id = entryId(entry);
    if (id > group.lastId) {
      group.entriesRead = entriesReadAt(stream, group, id);
      group.lastId = id;
    } else if (group.entriesRead !== undefined) {
      group.entriesRead++;
    }
    group.markRead(entry);
    if (mustAcknowledge) group.assign(id, consumer, nowMs, 1);
  }
  group.save();
  return entries;
}

function readHistory(stream: Stream, group: Group, afterId: string, { args, out, nowMs }: KeyCall): void {
  const name = args[3].toString('latin1');
  group.touch(name, nowMs);
  const pending = group.consumer(name)?.pending;
  const count = Number(args[5].toString('latin1')) || Number.POSITIVE_INFINITY;
  const rank = pending?.rankOf(({ id }) => id <= afterId) ?? 0;
  const history = firstOf(pending?.from(rank) ?? [], count);
  stream.require(() => history.map(({ id }) => id));
  out.array(history.length);
  for (const { id, count: before } of history) {
    const entry = stream.entry(id);
    if (entry === undefined) {
      out.array(2);
      out.bulkText(idText(id));
      out.nullArray();
    } else {
      group.assign(id, name, nowMs, before + 1);
      writeEntry(out, entry);
    }
  }
}
