import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { KeyCall, KeyFunction } from '../../datatypes/key-type.js';
import { deliveries, idleMs, isIdle, type Pending } from '../../datatypes/pending-entry.js';
import { STREAM, type Stream } from '../../datatypes/stream.js';
import type { Group } from '../../datatypes/stream-group.js';
import { idText } from '../../datatypes/stream-id.js';
import { entriesReadAt } from '../../datatypes/stream-lag.js';
import { entryId } from '../../datatypes/stream-parts.js';
import { firstOf, writeEntries, writeEntry } from './entry-replies.js';

/** For a client that waits for entries while their stream is deleted. */
export const GONE = 'UNBLOCKED the stream key no longer exists';
const GROUP_GONE = 'NOGROUP the consumer group this client was blocked on no longer exists';

type Run = (stream: Stream, group: Group, asked: KeyCall) => void;

/** Finds the group that the arguments name. */
function onGroup(run: Run): KeyFunction<Stream> {
  return {
    type: STREAM,
    run(stream, asked) {
      const [, key, name, , id, , , isWaiting] = asked.args.map((word) => word.toString('latin1'));
      const group = stream.group(name ?? '');
      if (group === undefined) {
        if (isWaiting !== '') return stream.size === 0 ? GONE : GROUP_GONE;
        return `NOGROUP No such key '${key}' or consumer group '${name}' in XREADGROUP with GROUP option`;
      }
      if (id === '>' && !group.knowsLate) return afterLate(run, stream, group, asked);
      run(stream, group, asked);
      return undefined;
    },
  };
}

function* afterLate(run: Run, stream: Stream, group: Group, asked: KeyCall): Work<undefined> {
  yield* group.findLate(stream.upTo(group.lastId));
  run(stream, group, asked);
}

/**
 * `xreadgroup key group consumer id count noack waiting`: what is new to the group, if the id is `>`. With an id of 16 bytes: what the
 * consumer has not acknowledged behind it. Without one: whether the group exists.
 */
export const readOfGroup = onGroup((stream, group, asked) => {
  const { args, out } = asked;
  const id = args[4].toString('latin1');
  if (id === '') out.ok();
  else if (id === '>') readNew(stream, group, asked);
  else readAgain(stream, group, id, asked);
});

/** The name of `claimOfGroup`. */
export const CLAIM = 'xreadgroup claim';

/**
 * `xreadgroup claim key group consumer > count noack waiting idle-ms`: first what was given to a consumer so long ago and not acknowledged, then
 * what is new to the group. If there is nothing, a number says after how many ms there may be something, if that can be told.
 */
export const claimOfGroup = onGroup((stream, group, asked) => {
  const { args, out, nowMs } = asked;
  const leastMs = Number(args[8].toString('latin1'));
  const most = countIn(args);
  const idle: Pending[] = [];
  let nextMs: number | undefined;
  for (const pending of group.delivered) {
    if (idle.length >= most) break;
    if (stream.entry(pending.id) === undefined) continue;
    if (!isIdle(pending, nowMs, leastMs)) {
      nextMs = pending.deliveredMs + leastMs - nowMs;
      break;
    }
    idle.push(pending);
  }
  const consumer = args[3].toString('latin1');
  if (idle.length > 0) group.see(consumer, nowMs, true);
  for (const { id, count } of idle) group.give(id, consumer, nowMs, count + 1);
  const entries = takeNew(stream, group, asked, most - idle.length);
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

function readNew(stream: Stream, group: Group, asked: KeyCall): void {
  const entries = takeNew(stream, group, asked, countIn(asked.args));
  if (entries.length === 0) asked.out.nullBulk();
  else writeEntries(asked.out, entries);
}

/** Gives the consumer the first entries that are new to the group. */
function takeNew(stream: Stream, group: Group, { args, nowMs }: KeyCall, most: number): readonly Element[] {
  const entries = firstOf(stream.newTo(group), most);
  if (entries.length === 0) return entries;
  const consumer = args[3].toString('latin1');
  const mustAcknowledge = args[6].length === 0;
  group.see(consumer, nowMs, mustAcknowledge);
  for (const entry of entries) {
    const id = entryId(entry);
    if (id > group.lastId) {
      group.entriesRead = entriesReadAt(stream, group, id);
      group.lastId = id;
    } else if (group.entriesRead !== undefined) {
      group.entriesRead++;
    }
    group.had(entry);
    if (mustAcknowledge) group.give(id, consumer, nowMs, 1);
  }
  group.save();
  return entries;
}

function readAgain(stream: Stream, group: Group, behind: string, { args, out, nowMs }: KeyCall): void {
  const name = args[3].toString('latin1');
  group.see(name, nowMs);
  const pending = group.consumer(name)?.pending;
  const count = Number(args[5].toString('latin1')) || Number.POSITIVE_INFINITY;
  const rank = pending?.rankOf(({ id }) => id <= behind) ?? 0;
  const again = firstOf(pending?.from(rank) ?? [], count);
  out.array(again.length);
  for (const { id, count: before } of again) {
    const entry = stream.entry(id);
    if (entry === undefined) {
      out.array(2);
      out.bulkText(idText(id));
      out.nullArray();
    } else {
      group.give(id, name, nowMs, before + 1);
      writeEntry(out, entry);
    }
  }
}
