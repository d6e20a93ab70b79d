/** The atomic steps of a history, and their effect on the model of Redis. */
import { Instant, type Interval, notBefore } from './instant.js';
import { type Data, ModelDatabase, WHOLE_KEY, type Words } from './model-database.js';
import { afterInstant, type Outcome, outcomesOfTime } from './passing-time.js';
import { DUMP, isRead, keysOf, run } from './redis-model.js';

/** What a history was promised. */
export interface Rules {
  readonly isFullOrder?: boolean;
  /** Whether time passes, and all nodes agree on it. Otherwise every operation happens at time 0. */
  readonly hasClock?: boolean;
  /** Whether any key may vanish at any time. */
  readonly evicts?: boolean;
  /** Whether a transaction may be aborted although its watched keys have not changed. */
  readonly mayAbort?: boolean;
}

export interface Operation {
  readonly connection: string;
  /** The position of the request within its connection. The parts of a request share it. */
  readonly sequence: number;
  readonly sentUs: number;
  readonly endedUs: number;
  /**
   * A `lock` holds the keys of its commands from `sentUs` to `endedUs`, and does not run them. The replies of `events`
   * list the expiry events of each command's key.
   */
  readonly form: 'command' | 'watch' | 'transaction' | 'script' | 'lock' | 'events';
  readonly commands: readonly Words[];
  /** One for each command, or null if `EXEC` was aborted. */
  readonly replies: readonly unknown[] | null;
  /** The keys that a transaction watches. */
  readonly watched?: Words;
  /** Set if this is one key of a request whose reply is a count over this number of keys. */
  readonly partCount?: number;
}

export interface State {
  readonly data: Data;
  /** By `connection key`, whether a watched key has changed. Undefined if `EXEC` may decide either way. */
  readonly watches: Readonly<Record<string, boolean | undefined>>;
  /**
   * The hashes whose last field has expired since they were last written. Redis removes such a hash at some later time,
   * which aborts even a transaction that began to watch it after the deadline.
   */
  readonly emptied: Readonly<Record<string, true | undefined>>;
  /** By `connection sequence reply`, how many parts of a request have had that reply. */
  readonly counts: Readonly<Record<string, number>>;
  /** By key, the earliest instant of its next operation. */
  readonly clocksMs: Readonly<Record<string, number>>;
  /** By key, the sorted names of the deadlines that have passed. Undefined if the history has no events. */
  readonly expiries: Readonly<Record<string, Words | undefined>> | undefined;
}

export function keysIn({ commands, watched = [] }: Operation): Words {
  return [...commands.flatMap(keysOf), ...watched];
}

export function isReadOnly({ form, commands }: Operation): boolean {
  return form === 'watch' || (form !== 'lock' && commands.every(isRead));
}

/** Splits a request that is not atomic into one operation per key. */
export function partsOf(op: Operation, { isFullOrder }: Rules): Operation[] {
  const [name, ...keys] = op.commands[0];
  const parts = keys.map((key) => ({ ...op, commands: [[name, key]] }));
  if (op.form === 'watch') return parts;
  if (op.form !== 'command' || isFullOrder || keys.length === 1) return [op];
  const reply = op.replies?.[0];
  if (name === 'MGET' && Array.isArray(reply)) return parts.map((part, at) => ({ ...part, replies: [[reply[at]]] }));
  return name === 'DEL' || name === 'EXISTS' ? parts.map((part) => ({ ...part, partCount: keys.length })) : [op];
}

/**
 * Returns every state that can follow, or none if Redis would have replied otherwise.
 *
 * Plain reads take no lock, so they can still see the old value after the instant of a write. They therefore do not
 * advance the key's clock, unless they find that something has expired.
 */
export function apply(state: State, op: Operation, rules: Rules): State[] {
  // An aborted transaction runs no command, so it need not wait for their keys.
  const keys = [...new Set(op.replies === null && op.watched?.length ? op.watched : keysIn(op))];
  const request = rules.hasClock ? { minMs: msOf(op.sentUs), maxMs: msOf(op.endedUs) } : { minMs: 0, maxMs: 0 };
  const bounds = notBefore(request, Math.max(...keys.map((key) => state.clocksMs[key] ?? 0)));
  if (op.form === 'lock') {
    return bounds.minMs > request.minMs ? [] : [advanced(state, keys, request.maxMs)];
  }
  return outcomesOfTime(state.data, keys, bounds, rules.evicts === true).flatMap(
    (outcome) => applyAt(afterLosses(state, outcome), op, outcome.bounds, rules) ?? [],
  );
}

const msOf = (us: number): number => Math.floor(us / 1_000);

function advanced(state: State, keys: Words, toMs: number): State {
  const behind = keys.filter((key) => (state.clocksMs[key] ?? 0) < toMs);
  if (behind.length === 0) return state;
  return { ...state, clocksMs: { ...state.clocksMs, ...Object.fromEntries(behind.map((key) => [key, toMs])) } };
}

function withChanges(watches: State['watches'], keys: readonly string[], isNoticed?: true): State['watches'] {
  const entries = Object.entries(watches);
  return Object.fromEntries(
    entries.map(([name, was]) => [name, keys.includes(name.split(' ')[1]) ? was || isNoticed : was]),
  );
}

function afterLosses(state: State, { data, losses }: Outcome): State {
  if (losses.length === 0) return state;
  let next = { ...state, data };
  for (const { key, name, deadline } of losses) {
    // In Redis, `WATCH` notices that a field has expired only once the field was removed.
    next.watches = withChanges(next.watches, [key], name === WHOLE_KEY || undefined);
    if (name !== WHOLE_KEY && data[key] === undefined) next.emptied = { ...next.emptied, [key]: true };
    if (deadline === undefined) continue;
    const expiries = next.expiries && { ...next.expiries, [key]: [...(next.expiries[key] ?? []), name].sort() };
    next = { ...advanced(next, [key], deadline.minMs), expiries };
  }
  return next;
}

/** A key whose `WATCH` is left out may or may not have changed. */
function applyAt(state: State, op: Operation, bounds: Interval, { mayAbort }: Rules): State | undefined {
  const { connection, commands, replies, watched } = op;
  if (op.form === 'watch') {
    const [[, key]] = commands;
    return {
      ...state,
      watches: { ...state.watches, [`${connection} ${key}`]: state.emptied[key] ? undefined : false },
    };
  }
  if (op.form === 'events') {
    const expected = commands.map(([, key]) => state.expiries?.[key] ?? []);
    return JSON.stringify(expected) === JSON.stringify(replies) ? state : undefined;
  }
  if (watched === undefined) return runCommands(state, op, bounds);
  const watches = { ...state.watches };
  const changes = watched.map((key) => watches[`${connection} ${key}`]);
  for (const key of watched) delete watches[`${connection} ${key}`];
  if (replies !== null) return changes.includes(true) ? undefined : runCommands({ ...state, watches }, op, bounds);
  return mayAbort || changes.some((change) => change !== false) ? { ...state, watches } : undefined;
}

function runCommands(state: State, op: Operation, bounds: Interval): State | undefined {
  const db = new ModelDatabase(state.data, new Instant(bounds));
  const expected = op.commands.map((command, at) => run(db, command, op.replies?.[at]));
  const counts = countsAfter(state.counts, op, expected);
  if (counts === undefined) return undefined;
  const keys = op.commands.flatMap(keysOf);
  const data = afterInstant(db.data, keys, db.now);
  if (isReadOnly(op)) return data === state.data && counts === state.counts ? state : { ...state, data, counts };
  const watches = withChanges(state.watches, [...db.touched], true);
  const emptied = Object.fromEntries(Object.entries(state.emptied).filter(([key]) => !db.touched.has(key)));
  // A `RENAME` of a missing key has nothing to do with its target.
  const held = op.commands.flatMap((words, at) => (expected[at] === '-ERR' ? [words[1]] : keysOf(words)));
  return advanced({ ...state, data, counts, watches, emptied }, held, db.now.bounds.minMs);
}

/** Returns undefined if the replies contradict `expected`. */
function countsAfter(counts: State['counts'], op: Operation, expected: unknown[]): State['counts'] | undefined {
  const { connection, sequence, replies, partCount } = op;
  if (partCount === undefined) return JSON.stringify(expected) === JSON.stringify(replies) ? counts : undefined;
  const name = `${connection} ${sequence} ${expected}`;
  const count = (counts[name] ?? 0) + 1;
  const countMax = expected[0] === 1 ? Number(replies?.[0]) : partCount - Number(replies?.[0]);
  return count <= countMax ? { ...counts, [name]: count } : undefined;
}

export function fingerprint({ data, watches, emptied, counts, clocksMs, expiries = {} }: State): string {
  const sorted = (part: object) =>
    Object.entries(part)
      .filter(([, value]) => value !== undefined)
      .sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([data, watches, emptied, counts, clocksMs, expiries].map(sorted));
}

export function describe({
  connection,
  sequence,
  sentUs,
  endedUs,
  form,
  commands,
  replies,
  partCount,
}: Operation): string {
  const text = commands
    .map((words) => words.join(' '))
    .join('; ')
    .replaceAll(DUMP.payload, '<dump>');
  const isSingle = form === 'command' || form === 'watch';
  const reply = JSON.stringify(isSingle ? replies?.[0] : replies) + (partCount ? ` for ${partCount} keys` : '');
  return `${sentUs}..${endedUs} ${connection}#${sequence} ${isSingle ? text : `${form} (${text})`} → ${reply}`;
}
