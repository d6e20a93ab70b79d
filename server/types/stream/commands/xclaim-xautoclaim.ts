/** `XCLAIM` and `XAUTOCLAIM`: transfer pending entries to another consumer. */

import type { Element } from '../../../../cluster/versioning/collection.js';
import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { writeReply } from '../../../commands/reply.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import type { Group } from '../group.js';
import { INVALID_ID, idText, LOWEST_ID, parseId } from '../id.js';
import { entryId } from '../parts.js';
import { isIdle } from '../pending-entry.js';
import { marksOf } from '../searches.js';
import { STREAM, type Stream } from '../stream.js';
import { firstOf, writeEntry } from './entry-replies.js';
import { boundOf } from './id-arguments.js';
import { noGroup } from './xack-xpending.js';

/** The default and maximum `COUNT` of `XAUTOCLAIM`, and the pending entries scanned per requested entry. */
const COUNT = 100;
const COUNT_MAX = (2n ** 63n - 1n) / 16n;
const ATTEMPTS_FACTOR = 10;

interface Claim {
  readonly ids: readonly string[];
  readonly deliveredMs: number;
  readonly deliveries: number | undefined;
  readonly isForced: boolean;
  readonly isJustId: boolean;
  readonly lastId: string;
}

/** The `XCLAIM` options that take a number. */
const NUMBERS = ['IDLE', 'TIME', 'RETRYCOUNT'] as const;

/** Parses `id … [options]` after min-idle-time, or returns an error message. */
function readClaim(args: readonly Buffer[], nowMs: number): Claim | string {
  const ids: string[] = [];
  let at = 5;
  for (; at < args.length; at++) {
    const id = parseId(args[at]);
    if (id === undefined) break;
    ids.push(id);
  }
  const numbers: Partial<Record<(typeof NUMBERS)[number], number>> = {};
  const flags = new Set<string>();
  let lastId = LOWEST_ID;
  for (; at < args.length; at++) {
    const word = keyword(args[at]);
    const option = NUMBERS.find((name) => name === word);
    const hasValue = at + 1 < args.length;
    if (word === 'FORCE' || word === 'JUSTID') {
      flags.add(word);
    } else if (option !== undefined && hasValue) {
      const value = parseInt64(args[++at]);
      if (value === undefined) return `ERR Invalid ${option} option argument for XCLAIM`;
      if (option !== 'RETRYCOUNT') delete numbers[option === 'IDLE' ? 'TIME' : 'IDLE'];
      numbers[option] = Number(value);
    } else if (word === 'LASTID' && hasValue) {
      const id = parseId(args[++at]);
      if (id === undefined) return INVALID_ID;
      lastId = id;
    } else {
      return `ERR Unrecognized XCLAIM option '${args[at].toString('latin1')}'`;
    }
  }
  const { IDLE: idleMs, TIME: timeMs = nowMs, RETRYCOUNT: deliveries = -1 } = numbers;
  const givenMs = idleMs === undefined ? timeMs : nowMs - idleMs;
  return {
    ids,
    deliveredMs: givenMs < 0 || givenMs > nowMs ? nowMs : givenMs,
    deliveries: deliveries < 0 ? undefined : deliveries,
    isForced: flags.has('FORCE'),
    isJustId: flags.has('JUSTID'),
    lastId,
  };
}

function writeClaimed(out: ReplyBuffer, claimed: readonly Element[], isJustId: boolean): void {
  out.array(claimed.length);
  for (const entry of claimed) {
    if (isJustId) out.bulkText(idText(entryId(entry)));
    else writeEntry(out, entry);
  }
}

/** Parses min-idle-time, or returns an error message. For `XCLAIM`, Redis validates it after looking up the group. */
function idleOf(args: readonly Buffer[], name: string): number | string {
  const idle = parseInt64(args[4]);
  return idle === undefined ? `ERR Invalid min-idle-time argument for ${name}` : Math.max(0, Number(idle));
}

function claim(stream: Stream, { args, out, nowMs }: KeyCall): string | undefined {
  const group = stream.group(args[2].toString('latin1'));
  if (group === undefined) return noGroup(args);
  const idleMs = idleOf(args, 'XCLAIM');
  if (typeof idleMs === 'string') return idleMs;
  const options = readClaim(args, nowMs);
  if (typeof options === 'string') return options;
  const { ids, deliveredMs, deliveries, isForced, isJustId, lastId } = options;
  stream.require(() => ids);
  if (lastId > group.lastId) {
    group.markReadThrough(marksOf(stream.between(group.lastId, lastId)));
    group.lastId = lastId;
    group.save();
  }
  const consumer = args[3].toString('latin1');
  group.touch(consumer, nowMs);
  const claimed: Element[] = [];
  for (const id of ids) {
    const entry = stream.entry(id);
    const pending = group.pendingAt(id);
    if (entry === undefined) {
      group.acknowledge(id);
    } else if (pending !== undefined ? isIdle(pending, nowMs, idleMs) : isForced) {
      const count = deliveries ?? (pending?.count ?? 1) + (isJustId ? 0 : 1);
      if (claimed.length === 0) group.touch(consumer, nowMs, true);
      group.assign(id, consumer, deliveredMs, count);
      claimed.push(entry);
    }
  }
  writeClaimed(out, claimed, isJustId);
  return undefined;
}

interface Search {
  readonly idleMs: number;
  readonly start: string;
  readonly count: number;
  readonly isJustId: boolean;
}

/** Reads `idle-ms start [COUNT count] [JUSTID]`. */
function readSearch(args: readonly Buffer[]): Search {
  const idleMs = idleOf(args, 'XAUTOCLAIM');
  if (typeof idleMs === 'string') fail(idleMs);
  const start = boundOf(args[5], true);
  let count = COUNT;
  let isJustId = false;
  for (let at = 6; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'JUSTID') {
      isJustId = true;
    } else if (word === 'COUNT' && at + 1 < args.length) {
      const given = parseInt64(args[++at]);
      if (given === undefined || given < 1n || given > COUNT_MAX) fail('ERR COUNT must be > 0');
      count = Number(given);
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return { idleMs, start, count, isJustId };
}

function claimIdle(stream: Stream, search: Search, { args, out, nowMs }: KeyCall): string | undefined {
  const group = stream.group(args[2].toString('latin1'));
  if (group === undefined) return noGroup(args);
  const consumer = args[3].toString('latin1');
  group.touch(consumer, nowMs);
  const { claimed, deleted, next } = takeIdle(stream, group, consumer, search, nowMs);
  writeReply(out, [idText(next), () => writeClaimed(out, claimed, search.isJustId), deleted.map(idText)]);
  return undefined;
}

interface ClaimResult {
  readonly claimed: readonly Element[];
  /** Pending ids whose entries were deleted from the stream. */
  readonly deleted: readonly string[];
  /** The cursor for the next `XAUTOCLAIM` call. */
  readonly next: string;
}

function takeIdle(stream: Stream, group: Group, consumer: string, search: Search, nowMs: number): ClaimResult {
  const { idleMs, start, count, isJustId } = search;
  const { pending } = group;
  const claimed: Element[] = [];
  const deleted: string[] = [];
  let rank = pending.rankOf(({ id }) => id < start);
  stream.require(() => firstOf(pending.from(rank), count * ATTEMPTS_FACTOR).map(({ id }) => id));
  for (let attempts = count * ATTEMPTS_FACTOR; attempts > 0 && claimed.length + deleted.length < count; attempts--) {
    const candidate = pending.at(rank);
    if (candidate === undefined) break;
    const entry = stream.entry(candidate.id);
    if (entry === undefined) {
      group.acknowledge(candidate.id);
      deleted.push(candidate.id);
      continue;
    }
    rank++;
    if (!isIdle(candidate, nowMs, idleMs)) continue;
    if (claimed.length === 0) group.touch(consumer, nowMs, true);
    group.assign(candidate.id, consumer, nowMs, candidate.count + (isJustId ? 0 : 1));
    claimed.push(entry);
  }
  return { claimed, deleted, next: pending.at(rank)?.id ?? LOWEST_ID };
}

export const claimingCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xclaim',
    complexity: 'O(M*log(P)) for M IDs among P pending entries',
    summary: 'Transfer pending entries to a consumer',
    run: claim,
  }),
  onParsed(STREAM, {
    name: 'xautoclaim',
    complexity: 'O(C*log(P)) with COUNT C and P pending entries',
    summary: 'Find idle pending entries of a group and transfer them to a consumer',
    parse: readSearch,
    run: claimIdle,
  }),
];
