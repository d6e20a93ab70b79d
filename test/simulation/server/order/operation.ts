/** The atomic steps of a history, and their effect on the model of Redis. */
import { type Data, isRead, keysOf, RedisModel, type Words } from './redis-model.js';

export interface Operation {
  readonly connection: string;
  /** The position of the request within its connection. The parts of a request share it. */
  readonly sequence: number;
  readonly sentUs: number;
  readonly endedUs: number;
  readonly form: 'command' | 'watch' | 'transaction' | 'script';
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
  /** By `connection key`, whether a watched key has changed. */
  readonly watches: Readonly<Record<string, boolean>>;
  /** By `connection sequence reply`, how many parts of a request have had that reply. */
  readonly counts: Readonly<Record<string, number>>;
}

export function keysIn({ commands, watched = [] }: Operation): Words {
  return [...commands.flatMap(keysOf), ...watched];
}

export function isReadOnly({ form, commands }: Operation): boolean {
  return form === 'watch' || commands.every(isRead);
}

/** Splits a request that is not atomic into one operation per key. */
export function partsOf(op: Operation, isFullOrder: boolean): Operation[] {
  const [name, ...keys] = op.commands[0];
  const parts = keys.map((key) => ({ ...op, commands: [[name, key]] }));
  if (op.form === 'watch') return parts;
  if (op.form !== 'command' || isFullOrder || keys.length === 1) return [op];
  const reply = op.replies?.[0];
  if (name === 'MGET' && Array.isArray(reply)) return parts.map((part, at) => ({ ...part, replies: [[reply[at]]] }));
  return name === 'DEL' || name === 'EXISTS' ? parts.map((part) => ({ ...part, partCount: keys.length })) : [op];
}

/**
 * Returns undefined if Redis would have replied otherwise. A key whose `WATCH` is left out may or may not have changed.
 */
export function apply(state: State, op: Operation): State | undefined {
  const { connection, commands, replies, watched = [] } = op;
  const watches = { ...state.watches };
  if (op.form === 'watch') return { ...state, watches: { ...watches, [`${connection} ${commands[0][1]}`]: false } };
  const changes = watched.map((key) => watches[`${connection} ${key}`]);
  for (const key of watched) delete watches[`${connection} ${key}`];
  if (replies === null) return changes.every((change) => change === false) ? undefined : { ...state, watches };
  if (changes.includes(true)) return undefined;

  const model = new RedisModel(state.data);
  const expected = commands.map((command) => model.run(command));
  for (const name in watches) watches[name] ||= model.touched.has(name.split(' ')[1]);
  const isPure = isReadOnly(op) && op.watched === undefined;
  const next = isPure ? state : { data: model.data, watches, counts: state.counts };
  if (op.partCount === undefined) return JSON.stringify(expected) === JSON.stringify(replies) ? next : undefined;
  const name = `${connection} ${op.sequence} ${expected}`;
  const count = (state.counts[name] ?? 0) + 1;
  const countMax = expected[0] === 1 ? Number(replies[0]) : op.partCount - Number(replies[0]);
  return count <= countMax ? { ...next, counts: { ...state.counts, [name]: count } } : undefined;
}

export function fingerprint({ data, watches, counts }: State): string {
  const entries = Object.entries({ ...data, ...watches, ...counts }).filter(([, value]) => value !== undefined);
  return JSON.stringify(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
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
  const text = commands.map((words) => words.join(' ')).join('; ');
  const isSingle = form === 'command' || form === 'watch';
  const reply = JSON.stringify(isSingle ? replies?.[0] : replies) + (partCount ? ` for ${partCount} keys` : '');
  return `${sentUs}..${endedUs} ${connection}#${sequence} ${isSingle ? text : `${form} (${text})`} → ${reply}`;
}
