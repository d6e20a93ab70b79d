/**
 * Rule 6: each `SET` or `DEL` of a string starts an origin, and the siblings of one origin merge into one value. Pure.
 */

import { encodeCounter } from '../format-10/counter.js';
import { type FoldedSibling, foldCounters } from '../format-10/counter-fold.js';
import { COUNTER } from '../kinds.js';
import { type Dot, isLive, isSameDot, joinClocks, NEVER_WRITTEN, newerDotFirst, type Sibling } from '../object.js';
import { mergedValue, survivingValueEntries } from './element-entries.js';
import { areSameEntries, clockWith, type Entry, isTtl, RANK } from './entries.js';
import { NO_HISTORY } from './history.js';
import { type MarkedEntries, NO_MARKS } from './idle-actors.js';
import { expiryMsOf, type Lifetime } from './lifetime.js';
import { absentValue, hasData, keyLifetime, mergeOwnEntries, type Part, wasFoundExpired } from './parts.js';

/** Sorts after all origins. */
const UNKNOWN: Dot = { ...NEVER_WRITTEN, counter: -1 };

export interface Origin {
  /** Undefined if no writer could tell which value it was modifying. */
  readonly dot: Dot | undefined;
  /** See `RevisedKey.reapedBefore`. */
  readonly reapedBefore: number | undefined;
  readonly parts: readonly Part[];
}

/**
 * Groups the parts of strings, newest origin first. `deleted` is the dot of a collection's deletion or expiry, which
 * can be an origin too.
 */
export function originsOf(strings: readonly Part[], nowMs: number, deleted?: Dot): Origin[] {
  const origins: Origin[] = deleted === undefined ? [] : [{ dot: deleted, reapedBefore: undefined, parts: [] }];
  for (const part of withHistories(strings, nowMs)) {
    const { origin: dot, reapedBefore } = part.history;
    const at = origins.findIndex((other) => (dot && other.dot ? isSameDot(dot, other.dot) : dot === other.dot));
    // Take the earlier time, or increments from before a deletion could be added to that deletion's origin.
    if (at < 0) origins.push({ dot, reapedBefore, parts: [part] });
    else
      origins[at] = {
        dot,
        reapedBefore: Math.min(reapedBefore ?? 0, origins[at].reapedBefore ?? 0),
        parts: [...origins[at].parts, part],
      };
  }
  if (origins.length <= 1) return origins;
  const [newest, ...older] = origins.sort((a, b) => newerDotFirst(a.dot ?? UNKNOWN, b.dot ?? UNKNOWN));
  const counter = isNeverReaped(newest, nowMs) ? Number.POSITIVE_INFINITY : (newest.dot?.counter ?? 0);
  const belongs = ({ dot, reapedBefore = 0 }: Origin): boolean => dot === undefined || counter < reapedBefore;
  const guessed = older.filter(belongs).flatMap(({ parts }) => parts.map((part) => ({ ...part, rank: RANK.guessed })));
  return [{ ...newest, parts: [...newest.parts, ...guessed] }, ...older.filter((origin) => !belongs(origin))];
}

/** Whether the value of the origin's `SET` is still live. */
function isNeverReaped({ dot = UNKNOWN, parts }: Origin, nowMs: number): boolean {
  const isSet = (entry: Entry): boolean => entry.kind === 'assignment' && isSameDot(entry.dot, dot);
  return parts.some(({ sibling, history }) => isLive(sibling, nowMs) && history.own.entries.some(isSet));
}

export interface MergedString {
  readonly own: MarkedEntries;
  readonly lifetime: Lifetime;
  /** Undefined if the string was deleted or has expired. */
  readonly value: Buffer | undefined;
}

export function mergeOrigin({ parts }: Origin, nowMs: number): MergedString {
  const merge = (some: readonly Part[]): MarkedEntries =>
    mergeOwnEntries(some, (a, b) => ({
      clock: joinClocks(a.clock, b.clock),
      entries: survivingValueEntries('string', a, b),
    }));
  const all = merge(parts);
  const lifetime = keyLifetime(parts, all, nowMs, true);
  if (wasFoundExpired(parts)) return { own: all, lifetime, value: undefined };
  // A stripped part has lost its data, but has not removed it.
  const own = parts.every(hasData) ? all : merge(parts.filter(hasData));
  // The stored value spares the arithmetic, and keeps its exact text.
  const same =
    lifetime.cutoff === 0
      ? parts.find((part) => hasData(part) && hasSameData(part.history.own.entries, own.entries))
      : undefined;
  const value =
    same && !same.sibling.tombstone ? same.sibling.value : mergedValue('string', own.entries, lifetime.cutoff);
  return { own: value === undefined ? all : own, lifetime, value };
}

export function foldOrigin(origin: Origin, nowMs: number): Sibling {
  const { lifetime, value } = mergeOrigin(origin, nowMs);
  const dot = origin.dot ?? NEVER_WRITTEN;
  return value === undefined
    ? absentValue(dot, lifetime.endedMs)
    : { dot, tombstone: false, expiryMs: expiryMsOf(lifetime), value };
}

function hasSameData(a: readonly Entry[], b: readonly Entry[]): boolean {
  const withoutTtls = (entries: readonly Entry[]): Entry[] => entries.filter((entry) => !isTtl(entry));
  return a === b || areSameEntries(withoutTtls(a), withoutTtls(b));
}

/** Gives plain strings and the counters of format 10 the histories that they stand for. */
function withHistories(strings: readonly Part[], nowMs: number): readonly Part[] {
  const old = strings.filter(({ history }) => history === NO_HISTORY).map(({ sibling }) => sibling);
  if (old.length === 0) return strings;
  const counters = old.filter(({ kind }) => kind === COUNTER);
  const plain = old.filter(({ kind }) => kind === undefined);
  const values: readonly FoldedSibling[] = counters.length === 0 ? plain : foldCounters(counters, plain, nowMs);
  return [
    ...strings.filter(({ history }) => history !== NO_HISTORY),
    ...values.map((value) => liftValue(value, counters[0]?.dot)),
  ];
}

/** `countedAt` is the dot of the newest counter. */
function liftValue(folded: FoldedSibling, countedAt: Dot): Part {
  const { dot, tombstone, expiryMs, value, counter } = folded;
  const isStripped = tombstone && expiryMs !== 0;
  let entry: Entry = { kind: 'assignment', dot, value };
  if (counter?.epoch !== undefined)
    entry = { kind: 'assignment', dot: countedAt, value, totals: encodeCounter(counter) };
  else if (counter !== undefined)
    entry = { kind: 'subtotal', dot: countedAt, start: 0, total: value.toString('latin1') };
  const own = { clock: clockWith(NO_MARKS, [entry]), idleSince: NO_MARKS, entries: tombstone ? [] : [entry] };
  const history = counter
    ? { origin: counter.epoch, born: 0, aheadMs: 0, reapedBefore: counter.reapedBefore, own }
    : { origin: dot, born: dot.counter, aheadMs: 0, own };
  const sibling = { dot, tombstone: tombstone && !isStripped, expiryMs, value };
  return { sibling, history, form: isStripped ? 'stripped' : 'stored', hasEnded: isStripped, rank: RANK.inherited };
}
