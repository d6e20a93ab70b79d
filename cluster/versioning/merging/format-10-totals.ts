/**
 * Among entries, a counter or a summed element of format 10 is one assignment that retains its totals. Two such
 * assignments combine as they did in format 10, so no increment is lost while writers change format. Pure.
 */
import { decimalText } from '../../types/decimal.js';
import type { CollectionType } from '../../types/table.js';
import { counterError, counterValue, decodeCounter, encodeCounter, mergeCounters } from '../format-10/counter.js';
import { decodeSums, encodeSums, mergeSums, type Summed, withoutRemoved } from '../format-10/sums.js';
import { newerDotFirst } from '../object.js';
import type { Assignment, Entry, EntrySet } from './entries.js';

type WithTotals = Assignment & { readonly totals: Buffer };

/** If both sets have such an assignment, replaces it in both by their combination. */
export function withCombinedTotals(
  type: CollectionType | 'string',
  a: EntrySet,
  b: EntrySet,
): readonly [EntrySet, EntrySet] {
  const [ours, theirs] = [a.entries.find(hasTotals), b.entries.find(hasTotals)];
  if (ours === undefined || theirs === undefined) return [a, b];
  const combined =
    type === 'string'
      ? combineCounters(ours, theirs)
      : combineSums(
          type,
          withoutRemoved(type, summedOf(ours), summedOf(theirs), b.clock),
          withoutRemoved(type, summedOf(theirs), summedOf(ours), a.clock),
        );
  const replaced = ({ clock, entries }: EntrySet): EntrySet => ({
    clock,
    entries: entries.map((entry) => (hasTotals(entry) ? combined : entry)),
  });
  return [replaced(a), replaced(b)];
}

function hasTotals(entry: Entry): entry is WithTotals {
  return entry.kind === 'assignment' && entry.totals !== undefined;
}

function combineCounters(a: WithTotals, b: WithTotals): Assignment {
  const newer = newerDotFirst(a.dot, b.dot) <= 0 ? a : b;
  if (counterError(a.totals) !== undefined || counterError(b.totals) !== undefined) return newer;
  const counter = mergeCounters(decodeCounter(a.totals), decodeCounter(b.totals));
  return { ...newer, value: Buffer.from(decimalText(counterValue(counter)), 'latin1'), totals: encodeCounter(counter) };
}

function summedOf({ dot, value, totals }: WithTotals): Summed {
  return { dot, value, sums: decodeSums(totals) };
}

function combineSums(type: CollectionType, a: Summed, b: Summed): Assignment {
  const { dot, value, sums } = newerDotFirst(a.dot, b.dot) <= 0 ? mergeSums(type, a, b) : mergeSums(type, b, a);
  return { kind: 'assignment', dot, value, totals: sums && encodeSums(sums) };
}
