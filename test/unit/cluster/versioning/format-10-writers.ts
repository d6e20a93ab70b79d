/** Writes counters and sums as release 1.0.0 did, to test the code that reads and merges them. */

import { type Decimal, decimalText, isModerate, unitsAt } from '../../../../cluster/types/decimal.js';
import { type CollectionType, rowOf } from '../../../../cluster/types/table.js';
import type { ActorId, SiteId } from '../../../../cluster/versioning/actor.js';
import type { Written } from '../../../../cluster/versioning/codec.js';
import {
  type Counter,
  counterValue,
  encodeCounter,
  rescale,
  type Totals,
} from '../../../../cluster/versioning/format-10/counter.js';
import { asCounter, type FoldedSibling, startingAt } from '../../../../cluster/versioning/format-10/counter-fold.js';
import { GROUP_ACTORS_MAX, type Grouped } from '../../../../cluster/versioning/format-10/site-groups.js';
import type { Summed, Sums, Total } from '../../../../cluster/versioning/format-10/sums.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { type Dot, isLive, NEVER_WRITTEN } from '../../../../cluster/versioning/object.js';

interface Writer {
  readonly nowMs: number;
  readonly actor: ActorId;
  readonly absentOrigin: Dot | undefined;
  readonly site?: { readonly id: SiteId; readonly reapedBefore: number } | undefined;
}

const TOTALS_MAX = 64;
const ACTORS_MAX = 64;
const AMOUNT_BYTES_MAX = 255;
/** The first actors belong to no group and are never compacted, so most numbers need no groups. */
const UNGROUPED_MAX = 4;
/** The number of totals is stored in one byte. */
const ENCODABLE_TOTALS_MAX = 255;

/** `current` must be a number, deleted, expired or missing. If given, `expiryMs` replaces the expiry. */
export function incrementCounter(
  current: FoldedSibling | undefined,
  by: Decimal,
  env: Writer,
  expiryMs?: number,
): Written {
  const { nowMs, actor, absentOrigin, site } = env;
  const counter = (current && asCounter(current, nowMs)?.counter) ?? {
    ...startingAt(absentOrigin),
    reapedBefore: absentOrigin && site?.reapedBefore,
  };
  const after = increment(counter, actor, by, site?.id);
  const oldExpiryMs = current !== undefined && isLive(current, nowMs) ? current.expiryMs : 0;
  const isNew = expiryMs !== undefined && expiryMs !== oldExpiryMs;
  return isNew ? asWritten(stampExpiry(after, nowMs), expiryMs) : asWritten(after, oldExpiryMs);
}

/** Records that the counter's expiry was set now, so that it wins over earlier expiries in a merge. */
function stampExpiry(counter: Counter, nowMs: number): Counter {
  return { ...counter, expirySetAt: Math.max(counter.expirySetAt + 1, nowMs * 1000) };
}

/**
 * Encodes the counter. With too many actors or digits, it is written as a plain string instead, which starts a new
 * epoch.
 */
function asWritten(counter: Counter, expiryMs: number): Written {
  const totalsMax = counter.groups === undefined ? TOTALS_MAX : ENCODABLE_TOTALS_MAX;
  if (counter.totals.size <= totalsMax && isWithinBounds(counter)) {
    return { tombstone: false, kind: COUNTER, expiryMs, value: encodeCounter(counter) };
  }
  return { tombstone: false, expiryMs, value: Buffer.from(decimalText(counterValue(counter)), 'latin1') };
}

/** Whether the counter's base and totals are small enough that any merge result can still be encoded. */
function isWithinBounds({ base, totals, scale }: Counter): boolean {
  const isSmall = (units: bigint): boolean => isModerate({ units, scale });
  return isSmall(base) && [...totals.values()].every(({ added, subtracted }) => isSmall(added) && isSmall(subtracted));
}

/** The counter after `actor` has added `by`, which may be negative. `site` is set if the actor's site is linked. */
export function increment(counter: Counter, actor: ActorId, by: Decimal, site?: SiteId): Counter {
  const admitted = site === undefined ? counter : { ...counter, ...admitActor(counter, site, actor, addTotals) };
  const scaled = rescale(admitted, by.scale);
  const units = unitsAt(by, scaled.scale);
  const { added, subtracted } = scaled.totals.get(actor) ?? { added: 0n, subtracted: 0n };
  const totals = new Map(scaled.totals);
  totals.set(actor, units >= 0n ? { added: added + units, subtracted } : { added, subtracted: subtracted - units });
  return { ...scaled, totals };
}

function addTotals(a: Totals, b: Totals): Totals {
  return { added: a.added + b.added, subtracted: a.subtracted + b.subtracted };
}

/**
 * Returns the sums after `dot.actor` adds `by`. Returns undefined if there are too many actors or digits, in which case
 * the write counts as a plain overwrite.
 */
export function addToSums(
  type: CollectionType,
  before: Summed | undefined,
  by: string,
  dot: Dot,
  site?: SiteId,
): Sums | undefined {
  const epoch = before?.sums?.epoch ?? before?.dot ?? NEVER_WRITTEN;
  const sums = before?.sums && site !== undefined ? admitted(type, before.sums, site, dot) : before?.sums;
  const totals = new Map(sums?.totals);
  const amount = rowOf(type).arithmetic.add(totals.get(dot.actor)?.amount ?? '0', by);
  totals.set(dot.actor, { counter: dot.counter, amount });
  const groups = sums?.groups;
  if (groups !== undefined) return isEncodable(totals) ? { epoch, totals, groups } : undefined;
  return totals.size > ACTORS_MAX || amount.length > AMOUNT_BYTES_MAX ? undefined : { epoch, totals };
}

/** Ranks start at the current time, because an element that is removed and recreated can have the same epoch again. */
function admitted(type: CollectionType, sums: Sums, site: SiteId, { actor, counter }: Dot): Omit<Sums, 'epoch'> {
  const add = (a: Total, b: Total): Total => ({
    counter: Math.max(a.counter, b.counter),
    amount: rowOf(type).arithmetic.add(a.amount, b.amount),
  });
  return admitActor(sums, site, actor, add, counter);
}

function isEncodable(totals: Sums['totals']): boolean {
  return (
    totals.size <= ENCODABLE_TOTALS_MAX && [...totals.values()].every(({ amount }) => amount.length <= AMOUNT_BYTES_MAX)
  );
}

/**
 * Prepares a number for an increment by an actor of `site`. The sum of the totals does not change. A new group starts
 * at `firstRank`, which must exceed the ranks of any earlier group in the same epoch.
 */
function admitActor<Total>(
  number: Grouped<Total>,
  site: SiteId,
  actor: ActorId,
  add: (a: Total, b: Total) => Total,
  firstRank = 1,
): Grouped<Total> {
  if (number.totals.has(actor) || (number.groups === undefined && number.totals.size < UNGROUPED_MAX)) return number;
  const group = number.groups?.get(site);
  const [totals, ranks] = [new Map(number.totals), new Map(group?.ranks)];
  let compactedUpTo = group?.compactedUpTo ?? 0;
  const nextRank = group === undefined ? firstRank : Math.max(compactedUpTo, ...ranks.values()) + 1;
  if (ranks.size >= GROUP_ACTORS_MAX) compactedUpTo = [...ranks.values()].sort((a, b) => b - a)[GROUP_ACTORS_MAX / 2];
  for (const [old, rank] of ranks) {
    if (rank > compactedUpTo) continue;
    const [total, compacted] = [totals.get(old), totals.get(site)];
    if (total !== undefined) totals.set(site, compacted === undefined ? total : add(compacted, total));
    totals.delete(old);
    ranks.delete(old);
  }
  return { totals, groups: new Map(number.groups).set(site, { compactedUpTo, ranks: ranks.set(actor, nextRank) }) };
}
