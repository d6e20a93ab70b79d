/** What can happen to keys between two operations: they and their fields expire, or they are evicted. */
import { type Instant, type Interval, isEmpty, notAfter, notBefore } from './instant.js';
import { type Data, type Entry, nameIn, WHOLE_KEY, type Words } from './model-database.js';

interface Loss {
  readonly key: string;
  /** A field, or `WHOLE_KEY`. */
  readonly name: string;
  /** Undefined for an eviction. */
  readonly deadline?: Interval;
}

export interface Outcome {
  readonly data: Data;
  /** When an operation can find this data. */
  readonly bounds: Interval;
  readonly losses: readonly Loss[];
}

/**
 * Returns all that an operation within `bounds` can find of its keys. What has expired is removed, so no later operation
 * sees it. In the millisecond of its deadline, a key may or may not exist.
 */
export function outcomesOfTime(data: Data, keys: Words, bounds: Interval, evicts: boolean): Outcome[] {
  let outcomes: Outcome[] = isEmpty(bounds) ? [] : [{ data, bounds, losses: [] }];
  for (const key of keys) {
    if (evicts && data[key]) outcomes = outcomes.flatMap((kept) => [kept, without(kept, { key, name: WHOLE_KEY })]);
    for (const name in data[key]?.deadlines)
      outcomes = outcomes.flatMap((outcome) => aroundDeadline(outcome, key, name));
  }
  return outcomes;
}

function aroundDeadline(outcome: Outcome, key: string, name: string): Outcome[] {
  const deadline = outcome.data[key]?.deadlines[name];
  if (deadline === undefined) return [outcome];
  const [before, after] = [notAfter(outcome.bounds, deadline.maxMs), notBefore(outcome.bounds, deadline.minMs)];
  return [
    ...(isEmpty(before) ? [] : [{ ...outcome, bounds: before }]),
    ...(isEmpty(after) ? [] : [without({ ...outcome, bounds: after }, { key, name, deadline })]),
  ];
}

function without({ data, bounds, losses }: Outcome, loss: Loss): Outcome {
  const entry = data[loss.key];
  const rest = entry && loss.name !== WHOLE_KEY ? withoutField(entry, loss.name) : undefined;
  return { data: { ...data, [loss.key]: rest }, bounds, losses: [...losses, loss] };
}

function withoutField(entry: Entry, field: string): Entry | undefined {
  const { [field]: _, ...deadlines } = entry.deadlines;
  const items = entry.items.filter((item) => nameIn(item) !== field);
  return items.length === 0 ? undefined : { ...entry, items, deadlines };
}

/** Narrows the deadlines of `keys` by what an operation has shown. Returns `data` itself if that is nothing new. */
export function afterInstant(data: Data, keys: Words, now: Instant): Data {
  let next = data;
  for (const key of keys) {
    const entry = data[key];
    const pairs = Object.entries(entry?.deadlines ?? {}).map(([name, at]) => [name, at && now.narrowed(at)] as const);
    if (entry && pairs.some(([name, at]) => at !== entry.deadlines[name]))
      next = { ...next, [key]: { ...entry, deadlines: Object.fromEntries(pairs) } };
  }
  return next;
}
