/** `CLUSTER SLOT-STATS`: key counts and resource usage of the slots whose master is this node. */

import { type HashSlot, partitionOf, SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { failureText } from '../errors.js';
import { respond } from '../reply.js';
import { subcommandError } from '../subcommand-help.js';
import { hasVisibleValue } from '../visible-sibling.js';
import { mapOf } from './advertised-map.js';

const KEY_COUNT = 'key-count';
const NO_SLOT = 'ERR Invalid or out of range slot';

/** Which slots to report, and in what order. */
interface SlotQuery {
  readonly first: number;
  readonly last: number;
  readonly limit: number;
  /** If absent, slots are sorted by number. */
  readonly order?: 'ASC' | 'DESC';
  readonly metric?: string;
}

function parseQuery(args: readonly Buffer[], metrics: readonly string[]): SlotQuery {
  const form = keyword(args[2]);
  if (form === 'SLOTSRANGE' && args.length === 5) {
    const [first, last] = args.slice(3).map(parseInt64);
    if (!isSlot(first) || !isSlot(last)) fail(NO_SLOT);
    if (first > last) fail(`ERR Start slot number ${first} is greater than end slot number ${last}`);
    return { first: Number(first), last: Number(last), limit: SLOT_COUNT };
  }
  return form === 'ORDERBY' && args.length > 3 ? parseOrderBy(args, metrics) : fail(subcommandError(args.slice(0, 2)));
}

/** `ORDERBY metric [LIMIT count] [ASC|DESC]` */
function parseOrderBy(args: readonly Buffer[], metrics: readonly string[]): SlotQuery {
  let limit: number | undefined;
  let order: SlotQuery['order'];
  for (let at = 4; at < args.length; at++) {
    const option = keyword(args[at]);
    if (option === 'LIMIT' && args[at + 1] !== undefined && limit === undefined) {
      const given = parseInt64(args[++at]);
      if (given === undefined || given < 1n || given > BigInt(SLOT_COUNT)) {
        fail(`ERR Limit has to lie in between 1 and ${SLOT_COUNT} (maximum number of slots).`);
      }
      limit = Number(given);
    } else if ((option === 'ASC' || option === 'DESC') && order === undefined) order = option;
    else if (['ASC', 'DESC', 'LIMIT'].includes(option)) fail('ERR Multiple filters of the same type are disallowed.');
    else fail('ERR syntax error');
  }
  const metric = args[3].toString('latin1').toLowerCase();
  if (!metrics.includes(metric)) fail('ERR Unrecognized sort metric for ORDERBY.');
  return { first: 0, last: SLOT_COUNT - 1, limit: limit ?? SLOT_COUNT, order: order ?? 'DESC', metric };
}

function isSlot(number: bigint | undefined): number is bigint {
  return number !== undefined && number >= 0n && number < BigInt(SLOT_COUNT);
}

function runSlotStats(call: Call): void {
  const { server, args } = call;
  const query = parseQuery(args, [KEY_COUNT, ...Object.keys(server.times.slotStats?.metrics ?? {})]);
  void replyWithStats(call, query);
}

async function replyWithStats(
  { server, connection, job, slot }: Call,
  { first, last, limit, order, metric }: SlotQuery,
): Promise<void> {
  const { self, ranges } = mapOf(server, connection);
  const counts = new Map<HashSlot, number>();
  for (const range of ranges) {
    if (range.master.member.id !== self.id) continue;
    for (let at = Math.max(first, range.first); at <= Math.min(last, range.last); at++) counts.set(at as HashSlot, 0);
  }
  try {
    await countKeys(server, job.db, counts);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    refuse(server, slot, failureText({ code: 'StoreFailed', reason }));
    return;
  }
  const sign = order === 'ASC' ? 1 : order === 'DESC' ? -1 : 0;
  const loads = Object.entries(server.times.slotStats?.metrics ?? {});
  const ranking = loads.find(([name]) => name === metric)?.[1];
  const rank = (at: HashSlot): number => Math.round(ranking?.[at] ?? counts.get(at) ?? 0);
  const selected = [...counts].sort(([a], [b]) => sign * (rank(a) - rank(b)) || a - b).slice(0, limit);
  const rows = selected.map(([number, count]) => {
    const amounts = Object.fromEntries(loads.map(([name, bySlot]) => [name, Math.round(bySlot[number])]));
    return [number, { [KEY_COUNT]: count, ...amounts }];
  });
  respond(slot, rows);
}

/** Counts the live keys of the slots in `counts`. Rejects with `StoreError`. */
async function countKeys(server: Call['server'], db: number, counts: Map<HashSlot, number>): Promise<void> {
  const { replica, routes } = server.node;
  for (const partition of new Set([...counts.keys()].map((slot) => partitionOf(slot, routes.partitionCount)))) {
    await replica.scans.scanDatabase(partition, db, (rows) => {
      for (const { address, record } of rows) {
        if (!hasVisibleValue(server, address, record, server.clock.nowMs())) continue;
        const slot = routes.partitioner.slotOf(Buffer.from(address.key, 'latin1'));
        const count = counts.get(slot);
        if (count !== undefined) counts.set(slot, count + 1);
      }
      return true;
    });
  }
}

export const slotStatsRow: CommandRow = {
  name: 'slot-stats',
  complexity: 'O(N) where N is the number of local keys in these slots',
  summary: 'Returns key counts, time and traffic for the slots whose master is this node',
  run: runSlotStats,
};
