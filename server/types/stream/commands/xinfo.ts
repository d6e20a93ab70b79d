/** `XINFO`: describes a stream, its groups and their consumers. */

import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import { type CommandRow, runSubcommand } from '../../../commands/command.js';
import { NOT_AN_INTEGER } from '../../../commands/command-error.js';
import { keyedSubcommand } from '../../../commands/keyed-subcommand.js';
import { binary, type Fields, type Reply, writeReply } from '../../../commands/reply.js';
import { HELP_ROW, subcommandError } from '../../../commands/subcommand-help.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { KeyCall, KeyFunction } from '../../../datatypes/key-type.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import type { Group } from '../group.js';
import { idText } from '../id.js';
import { lagOf } from '../lag.js';
import { type Consumer, deliveries, type Pending } from '../pending-entry.js';
import { STREAM, type Stream } from '../stream.js';
import { firstOf, writeEntries, writeEntry } from './entry-replies.js';

/** Default `COUNT` of `XINFO STREAM FULL`. */
const COUNT = 10;
/** Entries per radix tree node in Redis. */
const ENTRIES_PER_NODE = 100;
/** The active time reported for a consumer that has never received an entry. */
const NEVER = -1;

/** Parses `[FULL [COUNT n]]`. Returns the count (0 for no limit), undefined without `FULL`, or an error message. */
function readFull(args: readonly Buffer[]): number | string | undefined {
  const [, , , full, count, number] = args;
  if (full === undefined) return undefined;
  const isFull = keyword(full) === 'FULL' && (args.length === 4 || (args.length === 6 && keyword(count) === 'COUNT'));
  if (!isFull) return subcommandError([Buffer.from('xinfo'), args[2]]);
  if (number === undefined) return COUNT;
  const given = parseInt64(number);
  if (given === undefined) return NOT_AN_INTEGER;
  return given < 0n ? COUNT : Number(given);
}

function writeStream(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const count = readFull(args);
  if (typeof count === 'string') return count;
  const { length } = stream;
  const nodes = Math.ceil(length / ENTRIES_PER_NODE);
  const { durationSeconds, namesMax } = stream.producers.settings;
  const { producers, names } = stream.producers.counts(nowMs);
  const { idmpCounts } = stream;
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
    'iids-added': idmpCounts.first,
    'iids-duplicates': idmpCounts.duplicates,
  };
  const groups = stream.groups();
  if (count === undefined) {
    const entryAt = (rank: number): Reply => {
      const [entry] = firstOf(stream.from(rank), 1);
      return entry && ((to) => writeEntry(to, entry));
    };
    writeReply(out, { ...known, groups: groups.length, 'first-entry': entryAt(0), 'last-entry': entryAt(length - 1) });
    return undefined;
  }
  const limit = count || Number.POSITIVE_INFINITY;
  writeReply(out, {
    ...known,
    entries: (to: ReplyBuffer) => writeEntries(to, firstOf(stream.from(0), limit)),
    groups: groups.map((group) => fullGroupReply(stream, group, limit)),
  });
  return undefined;
}

function fullGroupReply(stream: Stream, group: Group, limit: number): Reply {
  const ownerOf = ({ consumer }: Pending): Reply => binary(consumer?.name ?? '');
  return {
    name: binary(group.name),
    ...progressOf(stream, group),
    'pel-count': group.pending.size,
    'nacked-count': group.delivered.released,
    pending: firstOf(group.pending, limit).map((item) => [idText(item.id), ownerOf(item), ...deliveryOf(item)]),
    consumers: group.consumers().map(({ name, seenMs, activeMs, pending }) => ({
      name: binary(name),
      'seen-time': seenMs,
      'active-time': activeMs || NEVER,
      'pel-count': pending.size,
      pending: firstOf(pending, limit).map((item) => [idText(item.id), ...deliveryOf(item)]),
    })),
  };
}

function progressOf(stream: Stream, group: Group): Fields {
  return { 'last-delivered-id': idText(group.lastId), 'entries-read': group.entriesRead, lag: lagOf(stream, group) };
}

function deliveryOf({ consumer, deliveredMs, count }: Pending): Reply[] {
  return [consumer === undefined ? 0 : deliveredMs, deliveries(count)];
}

function writeGroups(stream: Stream, { out }: KeyCall): undefined {
  const groups = stream.groups().map((group) => ({
    name: binary(group.name),
    consumers: group.consumers().length,
    pending: group.pending.size,
    ...progressOf(stream, group),
  }));
  writeReply(out, groups);
}

function writeConsumers(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const [key, , name] = args.slice(1).map((word) => word.toString('latin1'));
  const group = stream.group(name ?? '');
  if (group === undefined) return `NOGROUP No such consumer group '${name}' for key name '${key}'`;
  const describe = ({ name: consumer, pending, seenMs, activeMs }: Consumer): Reply => {
    const inactive = activeMs === 0 ? NEVER : Math.max(0, nowMs - activeMs);
    return { name: binary(consumer), pending: pending.size, idle: Math.max(0, nowMs - seenMs), inactive };
  };
  writeReply(out, group.consumers().map(describe));
  return undefined;
}

const RUNS: ReadonlyMap<string, (stream: Stream, call: KeyCall) => string | undefined> = new Map([
  ['stream', writeStream],
  ['groups', writeGroups],
  ['consumers', writeConsumers],
]);

/** The internal call `xinfo key subcommand …`, with the key moved first. */
const aboutStream: KeyFunction<Stream> = {
  type: STREAM,
  run(stream, call) {
    if (stream.size === 0) return 'ERR no such key';
    return RUNS.get(call.args[2].toString('latin1').toLowerCase())?.(stream, call);
  },
};
const XINFO = namedFunction('xinfo', aboutStream);

export const streamInfoCommands: readonly CommandRow[] = [
  {
    name: 'xinfo',
    complexity: 'See each subcommand',
    summary: 'Inspect a stream, its groups and their consumers',
    onKey: aboutStream,
    subcommands: [
      {
        name: 'consumers',
        complexity: 'O(C) for C consumers',
        summary: 'Lists the consumers of a group',
        run: keyedSubcommand(XINFO),
      },
      {
        name: 'groups',
        complexity: 'O(G) for G groups',
        summary: 'Lists the groups of a stream',
        run: keyedSubcommand(XINFO),
      },
      HELP_ROW,
      {
        name: 'stream',
        complexity: 'O(1); with FULL, proportional to the reply',
        summary: 'Returns the length, last id and other details of a stream',
        run: keyedSubcommand(XINFO),
      },
    ],
    run: runSubcommand,
  },
];
