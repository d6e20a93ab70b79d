/** `XINFO`: what is known of a stream, its groups and their consumers. */

import { namedFunction } from '../../collections/key-function.js';
import type { KeyCall, KeyFunction } from '../../collections/key-type.js';
import { type Consumer, deliveries, type Pending } from '../../collections/pending-entry.js';
import { STREAM, type Stream } from '../../collections/stream.js';
import type { Group } from '../../collections/stream-group.js';
import { idText } from '../../collections/stream-id.js';
import { lagOf } from '../../collections/stream-lag.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type CommandRow, runSubcommand } from '../command.js';
import { NOT_AN_INTEGER } from '../command-error.js';
import { HELP_ROW, subcommandFault } from '../subcommand-help.js';
import { firstOf, writeEntries, writeEntry } from './entry-replies.js';
import { onSubkey } from './on-subkey.js';

/** How much `FULL` shows of each list. */
const COUNT = 10;
/** Redis packs so many entries together. */
const ENTRIES_A_NODE = 100;
/** When a consumer was active that was never given anything. */
const NEVER = -1;

type Writer = (out: ReplyBuffer) => void;

/** Writes a map: names, and what writes their values. */
function writeMap(out: ReplyBuffer, values: Readonly<Record<string, number | string | undefined | Writer>>): void {
  const pairs = Object.entries(values);
  out.map(pairs.length);
  for (const [name, value] of pairs) {
    out.bulkText(name);
    if (value === undefined) out.nullBulk();
    else if (typeof value === 'number') out.integer(value);
    else if (typeof value === 'string') out.bulk(Buffer.from(value, 'latin1'));
    else value(out);
  }
}

function listOf<T>(items: readonly T[], write: (out: ReplyBuffer, item: T) => void): Writer {
  return (out) => {
    out.array(items.length);
    for (const item of items) write(out, item);
  };
}

/** Returns how many items of each list `FULL` shows; 0: all. Undefined: not the whole is wanted. Or the text of an error. */
function readFull(args: readonly Buffer[]): number | string | undefined {
  const [, , , full, count, number] = args;
  if (full === undefined) return undefined;
  const isFull = keyword(full) === 'FULL' && (args.length === 4 || (args.length === 6 && keyword(count) === 'COUNT'));
  if (!isFull) return subcommandFault([Buffer.from('xinfo'), args[2]]);
  if (number === undefined) return COUNT;
  const given = parseInt64(number);
  if (given === undefined) return NOT_AN_INTEGER;
  return given < 0n ? COUNT : Number(given);
}

function writeStream(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const count = readFull(args);
  if (typeof count === 'string') return count;
  const { length } = stream;
  const nodes = Math.ceil(length / ENTRIES_A_NODE);
  const { durationSeconds, namesMax } = stream.producers.settings;
  const { producers, names } = stream.producers.counts(nowMs);
  const { namings } = stream;
  const known = {
    length,
    'radix-tree-keys': nodes,
    'radix-tree-nodes': nodes + 1,
    'last-generated-id': idText(stream.lastId),
    'max-deleted-entry-id': idText(stream.deletedId),
    'entries-added': stream.added,
    'recorded-first-entry-id': idText(stream.firstId),
    'idmp-duration': durationSeconds,
    'idmp-maxsize': namesMax,
    'pids-tracked': producers,
    'iids-tracked': names,
    'iids-added': namings.first,
    'iids-duplicates': namings.again,
  };
  const groups = stream.groups();
  if (count === undefined) {
    const entryAt = (rank: number): Writer | undefined => {
      const [entry] = firstOf(stream.from(rank), 1);
      return entry && ((to) => writeEntry(to, entry));
    };
    const ends = { 'first-entry': entryAt(0), 'last-entry': entryAt(length - 1) };
    writeMap(out, { ...known, groups: groups.length, ...ends });
    return undefined;
  }
  const most = count || Number.POSITIVE_INFINITY;
  writeMap(out, {
    ...known,
    entries: (to) => writeEntries(to, firstOf(stream.from(0), most)),
    groups: listOf(groups, (to, group) => writeWholeGroup(to, stream, group, most)),
  });
  return undefined;
}

function writeWholeGroup(out: ReplyBuffer, stream: Stream, group: Group, most: number): void {
  writeMap(out, {
    name: group.name,
    'last-delivered-id': idText(group.lastId),
    'entries-read': group.entriesRead,
    lag: lagOf(stream, group),
    'pel-count': group.pending.size,
    'nacked-count': group.delivered.released,
    pending: listOf(firstOf(group.pending, most), (to, pending) => {
      to.array(4);
      to.bulkText(idText(pending.id));
      to.bulk(Buffer.from(pending.consumer?.name ?? '', 'latin1'));
      writeDelivery(to, pending);
    }),
    consumers: listOf(group.consumers(), (to, { name, seenMs, activeMs, pending }) =>
      writeMap(to, {
        name,
        'seen-time': seenMs,
        'active-time': activeMs || NEVER,
        'pel-count': pending.size,
        pending: listOf(firstOf(pending, most), (inner, one) => {
          inner.array(3);
          inner.bulkText(idText(one.id));
          writeDelivery(inner, one);
        }),
      }),
    ),
  });
}

function writeDelivery(out: ReplyBuffer, { consumer, deliveredMs, count }: Pending): void {
  out.integer(consumer === undefined ? 0 : deliveredMs);
  out.integer(deliveries(count));
}

function writeGroups(stream: Stream, { out }: KeyCall): undefined {
  listOf(stream.groups(), (to, group) =>
    writeMap(to, {
      name: group.name,
      consumers: group.consumers().length,
      pending: group.pending.size,
      'last-delivered-id': idText(group.lastId),
      'entries-read': group.entriesRead,
      lag: lagOf(stream, group),
    }),
  )(out);
}

function writeConsumers(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const [key, , name] = args.slice(1).map((word) => word.toString('latin1'));
  const group = stream.group(name ?? '');
  if (group === undefined) return `NOGROUP No such consumer group '${name}' for key name '${key}'`;
  const write = (to: ReplyBuffer, { name: consumer, pending, seenMs, activeMs }: Consumer): void => {
    const inactive = activeMs === 0 ? NEVER : Math.max(0, nowMs - activeMs);
    writeMap(to, { name: consumer, pending: pending.size, idle: Math.max(0, nowMs - seenMs), inactive });
  };
  listOf(group.consumers(), write)(out);
  return undefined;
}

const RUNS: ReadonlyMap<string, (stream: Stream, asked: KeyCall) => string | undefined> = new Map([
  ['stream', writeStream],
  ['groups', writeGroups],
  ['consumers', writeConsumers],
]);

/** `xinfo key subcommand …` */
const aboutStream: KeyFunction<Stream> = {
  type: STREAM,
  run(stream, asked) {
    if (stream.size === 0) return 'ERR no such key';
    return RUNS.get(asked.args[2].toString('latin1').toLowerCase())?.(stream, asked);
  },
};
const XINFO = namedFunction('xinfo', aboutStream);

export const streamInfoCommands: readonly CommandRow[] = [
  {
    name: 'xinfo',
    complexity: 'Depends on subcommand.',
    summary: 'What is known of a stream',
    onKey: aboutStream,
    subcommands: [
      { name: 'consumers', summary: 'Tells the consumers of a group', run: onSubkey(XINFO) },
      { name: 'groups', summary: 'Tells the groups of a stream', run: onSubkey(XINFO) },
      HELP_ROW,
      { name: 'stream', summary: 'Tells how long a stream is, its last id and more', run: onSubkey(XINFO) },
    ],
    run: runSubcommand,
  },
];
