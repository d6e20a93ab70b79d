/** `XACK` and `XPENDING`: entries that were given to consumers, and not acknowledged so far. */
import type { KeyCall } from '../../collections/key-type.js';
import { deliveries, idleMs as idleOf, isIdle, type Pending } from '../../collections/pending-entry.js';
import { STREAM, type Stream } from '../../collections/stream.js';
import type { Group } from '../../collections/stream-group.js';
import { INVALID_ID, idText, parseBound } from '../../collections/stream-id.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { onKey } from '../on-key.js';
import { parseIds } from './id-arguments.js';

/** How long ago an entry was delivered that nobody has. */
const NOBODYS_IDLE = -1;

interface PendingRange {
  readonly start: string;
  readonly end: string;
  readonly count: number;
  readonly idleMs: number;
  readonly consumer: string | undefined;
}

/** The error of commands for a group that does not exist. */
export function noGroup([, key, group]: readonly Buffer[]): string {
  return `NOGROUP No such key '${key.toString('latin1')}' or consumer group '${group.toString('latin1')}'`;
}

/** Reads `key group [[IDLE ms] start end count [consumer]]`, or returns the text of an error. Undefined: there is no range. */
function readPendingRange(args: readonly Buffer[]): PendingRange | string | undefined {
  if (args.length === 3) return undefined;
  if (args.length < 6 || args.length > 9) return SYNTAX_ERROR;
  const hasIdle = keyword(args[3]) === 'IDLE';
  const idle = hasIdle ? parseInt64(args[4]) : 0n;
  if (idle === undefined) return NOT_AN_INTEGER;
  if (hasIdle && args.length < 8) return SYNTAX_ERROR;
  const at = hasIdle ? 5 : 3;
  const count = parseInt64(args[at + 2]);
  if (count === undefined) return NOT_AN_INTEGER;
  const start = parseBound(args[at], true);
  if (typeof start === 'string') return start;
  const end = parseBound(args[at + 1], false);
  if (typeof end === 'string') return end;
  const consumer = args[at + 3]?.toString('latin1');
  return { start: start.id, end: end.id, count: Math.max(0, Number(count)), idleMs: Number(idle), consumer };
}

function writeSummary(group: Group, { out }: KeyCall): void {
  const { pending } = group;
  const [first, last] = [pending.at(0), pending.at(pending.size - 1)];
  out.array(4);
  out.integer(pending.size);
  if (first === undefined || last === undefined) {
    out.nullBulk();
    out.nullBulk();
    out.nullArray();
    return;
  }
  out.bulkText(idText(first.id));
  out.bulkText(idText(last.id));
  const busy = group.consumers().filter((consumer) => consumer.pending.size > 0);
  out.array(busy.length);
  for (const { name, pending: own } of busy) {
    out.array(2);
    out.bulk(Buffer.from(name, 'latin1'));
    out.bulkText(String(own.size));
  }
}

function writeRange(
  group: Group,
  { start, end, count, idleMs, consumer }: PendingRange,
  { out, nowMs }: KeyCall,
): void {
  const pending = consumer === undefined ? group.pending : group.consumer(consumer)?.pending;
  const found: Pending[] = [];
  for (const one of pending?.from(pending.rankOf(({ id }) => id < start)) ?? []) {
    if (found.length >= count || one.id > end) break;
    if (isIdle(one, nowMs, idleMs)) found.push(one);
  }
  out.array(found.length);
  for (const one of found) {
    out.array(4);
    out.bulkText(idText(one.id));
    out.bulk(Buffer.from(one.consumer?.name ?? '', 'latin1'));
    out.integer(one.consumer === undefined ? NOBODYS_IDLE : idleOf(one, nowMs));
    out.integer(deliveries(one.count));
  }
}

function acknowledge(stream: Stream, { args, out }: KeyCall): string | undefined {
  const group = stream.group(args[2].toString('latin1'));
  // Redis looks at the ids only if the group exists.
  const ids = group === undefined ? [] : parseIds(args, 3);
  if (ids === undefined) return INVALID_ID;
  let count = 0;
  for (const id of ids) if (group?.acknowledge(id)) count++;
  out.integer(count);
  return undefined;
}

export const pendingCommands: readonly CommandRow[] = [
  onKey(STREAM, {
    name: 'xack',
    complexity: 'O(1) for each message ID processed.',
    summary: 'Acknowledge entries: their group is done with them',
    run: acknowledge,
  }),
  onKey(STREAM, {
    name: 'xpending',
    complexity:
      'O(N) with N being the number of elements returned, so asking for a small fixed number of entries per call is O(1). O(M), where M is the total number of entries scanned when used with the IDLE filter. When the command returns just the summary and the list of consumers is small, it runs in O(1) time; otherwise, an additional O(N) time for iterating every consumer.',
    summary: 'Tell which entries a group was given and has not acknowledged',
    check(args) {
      const range = readPendingRange(args);
      return typeof range === 'string' ? range : undefined;
    },
    run(stream, asked) {
      const { args } = asked;
      const group = stream.group(args[2].toString('latin1'));
      if (group === undefined) return noGroup(args);
      const range = readPendingRange(args);
      if (typeof range === 'string') return range;
      if (range === undefined) writeSummary(group, asked);
      else writeRange(group, range, asked);
      return undefined;
    },
  }),
];
