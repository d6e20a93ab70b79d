/** `XACK` and `XPENDING`: commands on entries that were delivered but not yet acknowledged. */

import { integerOf, keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { binary, NULL_ARRAY, type Reply, writeReply } from '../../../commands/reply.js';
import type { KeyCall } from '../../../datatypes/key-type.js';
import type { Group } from '../group.js';
import { INVALID_ID, idText } from '../id.js';
import { deliveries, idleMs as idleOf, isIdle, type Pending } from '../pending-entry.js';
import { STREAM, type Stream } from '../stream.js';
import { boundOf, parseIds } from './id-arguments.js';

/** The idle time reported for a pending entry that has no consumer. */
const UNOWNED_IDLE = -1;

interface PendingRange {
  readonly start: string;
  readonly end: string;
  readonly count: number;
  readonly idleMs: number;
  readonly consumer: string | undefined;
}

export function noGroup([, key, group]: readonly Buffer[]): string {
  return `NOGROUP No such key '${key.toString('latin1')}' or consumer group '${group.toString('latin1')}'`;
}

/** Parses `key group [[IDLE ms] start end count [consumer]]`. Returns undefined for the summary form. */
function readPendingRange(args: readonly Buffer[]): PendingRange | undefined {
  if (args.length === 3) return undefined;
  if (args.length < 6 || args.length > 9) fail(SYNTAX_ERROR);
  const hasIdle = keyword(args[3]) === 'IDLE';
  const idle = hasIdle ? integerOf(args[4]) : 0n;
  if (hasIdle && args.length < 8) fail(SYNTAX_ERROR);
  const at = hasIdle ? 5 : 3;
  const count = integerOf(args[at + 2]);
  const start = boundOf(args[at], true);
  const end = boundOf(args[at + 1], false);
  const consumer = args[at + 3]?.toString('latin1');
  return { start, end, count: Math.max(0, Number(count)), idleMs: Number(idle), consumer };
}

function summaryOf(group: Group): Reply {
  const { pending } = group;
  const [first, last] = [pending.at(0), pending.at(pending.size - 1)];
  if (first === undefined || last === undefined) return [pending.size, undefined, undefined, NULL_ARRAY];
  const busy = group.consumers().filter((consumer) => consumer.pending.size > 0);
  const counts = busy.map(({ name, pending: own }) => [binary(name), String(own.size)]);
  return [pending.size, idText(first.id), idText(last.id), counts];
}

function writeRange(
  group: Group,
  { start, end, count, idleMs, consumer }: PendingRange,
  { out, nowMs }: KeyCall,
): void {
  const pending = consumer === undefined ? group.pending : group.consumer(consumer)?.pending;
  const found: Pending[] = [];
  for (const entry of pending?.from(pending.rankOf(({ id }) => id < start)) ?? []) {
    if (found.length >= count || entry.id > end) break;
    if (isIdle(entry, nowMs, idleMs)) found.push(entry);
  }
  out.array(found.length);
  for (const entry of found) {
    out.array(4);
    out.bulkText(idText(entry.id));
    out.bulk(Buffer.from(entry.consumer?.name ?? '', 'latin1'));
    out.integer(entry.consumer === undefined ? UNOWNED_IDLE : idleOf(entry, nowMs));
    out.integer(deliveries(entry.count));
  }
}

function acknowledge(stream: Stream, { args, out }: KeyCall): string | undefined {
  const group = stream.group(args[2].toString('latin1'));
  // Redis validates the ids only if the group exists.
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
    complexity: 'O(M*log(P)) for M IDs among P pending entries',
    summary: 'Acknowledge pending entries of a consumer group',
    run: acknowledge,
  }),
  onParsed(STREAM, {
    name: 'xpending',
    complexity: 'O(log(P)+S) to search S of P pending entries; the summary visits each consumer',
    summary: 'List the pending entries of a group',
    parse: readPendingRange,
    run(stream, range, call) {
      const { args } = call;
      const group = stream.group(args[2].toString('latin1'));
      if (group === undefined) return noGroup(args);
      if (range === undefined) writeReply(call.out, summaryOf(group));
      else writeRange(group, range, call);
      return undefined;
    },
  }),
];
