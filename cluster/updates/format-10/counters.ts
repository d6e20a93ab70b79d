/** Increments and expiry changes as format 10 writes them, until every site speaks protocol 15. */
import type { Written } from '../../versioning/codec.js';
import { decodeCollection } from '../../versioning/collection.js';
import { encodeWithExpiry } from '../../versioning/collection-expiry.js';
import { type Decimal, decimalText, isModerate, parseDecimal } from '../../versioning/decimal.js';
import {
  type Counter,
  counterValue,
  encodeCounter,
  increment,
  TOTALS_MAX,
} from '../../versioning/format-10/counter.js';
import { asCounter, type FoldedSibling, startingAt } from '../../versioning/format-10/counter-fold.js';
import { ENCODABLE_TOTALS_MAX } from '../../versioning/format-10/site-groups.js';
import { COLLECTION, COUNTER } from '../../versioning/kinds.js';
import { isLive } from '../../versioning/object.js';
import { changed, type UpdatedKey, type UpdateEnv, type UpdateOutcome } from '../update-kind.js';

/** `current` must be a number, deleted, expired or missing. If given, `expiryMs` replaces the expiry. */
export function incrementCounter(
  current: FoldedSibling | undefined,
  by: Decimal,
  env: UpdateEnv,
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

/** Rewrites every live sibling with the new expiry, oldest first, to preserve their order. */
export function rewriteWithExpiry({ live }: UpdatedKey, expiryMs: number, { nowMs }: UpdateEnv): UpdateOutcome {
  const written: Written[] = [];
  for (const sibling of live.toReversed()) {
    const next = withExpiry(sibling, expiryMs, nowMs);
    // A counter is ordered by its epoch, so it would fall behind an older value that gets a new dot.
    const isOvertaken = next.kind === COUNTER && written.some(({ kind }) => kind !== COUNTER);
    written.push(isOvertaken ? { tombstone: false, expiryMs, value: sibling.value } : next);
  }
  const outcome = changed(live[0]?.value, written);
  // Backdate the write, so that changing the expiry does not make the value win over a concurrent write.
  return written.length === 1 ? { ...outcome, backdateUs: Number.POSITIVE_INFINITY } : outcome;
}

/**
 * Returns the value with a new expiry. A counter keeps its epoch, so that concurrent increments on other nodes are not
 * lost.
 */
function withExpiry(folded: FoldedSibling, expiryMs: number, nowMs: number): Written {
  const { value, kind } = folded;
  if (kind === COLLECTION) return { tombstone: false, kind, ...encodeWithExpiry(decodeCollection(value), expiryMs) };
  if (kind !== undefined) return { tombstone: false, kind, expiryMs, value };
  const number = folded.counter === undefined ? parseDecimal(value) : undefined;
  const isNumber = number !== undefined && number !== 'infinite' && decimalText(number) === value.toString('latin1');
  const counter = folded.counter ?? (isNumber ? asCounter(folded, nowMs)?.counter : undefined);
  if (counter === undefined) return { tombstone: false, expiryMs, value };
  return asWritten(stampExpiry(counter, nowMs), expiryMs);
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
