/** The keys of the model of Redis, as one command, transaction or script sees them. */
import type { Instant, Interval } from './instant.js';

export type Words = readonly string[];
export type Type = 'string' | 'list' | 'hash' | 'set' | 'zset';

/** The name of a key's own deadline. The others are named after their hash fields. */
export const WHOLE_KEY = '';

export interface Entry {
  readonly type: Type;
  /** A string is one item. Hashes and sorted sets have `name=value` items. Only lists are unsorted. */
  readonly items: Words;
  readonly deadlines: Readonly<Record<string, Interval | undefined>>;
}

export type Data = Readonly<Record<string, Entry | undefined>>;

/** `replied` is the server's reply. A handler may use it only to choose among the replies that the clock allows. */
export type Handler = (db: ModelDatabase, key: string, args: Words, replied?: unknown) => unknown;

/** Thrown instead of an `Error`, whose stack trace would dominate the search. */
export class ErrorReply {
  constructor(readonly code: string) {}
}

export const nameIn = (item: string): string => item.split('=')[0];

export function pairsOf(words: Words): Words[] {
  return words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : []));
}

export class ModelDatabase {
  /** The keys whose watchers Redis would abort. */
  readonly touched = new Set<string>();

  constructor(
    public data: Data,
    readonly now: Instant,
  ) {}

  has(key: string): boolean {
    return this.data[key] !== undefined;
  }

  items(key: string, type: Type): Words {
    const entry = this.data[key];
    if (entry !== undefined && entry.type !== type) throw new ErrorReply('WRONGTYPE');
    return entry?.items ?? [];
  }

  put(key: string, entry: Entry | undefined): void {
    this.data = { ...this.data, [key]: entry };
    this.touched.add(key);
  }

  /** Returns the number of items. Without any, the key is deleted. */
  store(key: string, type: Type, items: Words, deadlines = this.data[key]?.deadlines ?? {}): number {
    const sorted = type === 'list' ? items : items.toSorted();
    this.put(key, items.length === 0 ? undefined : { type, items: sorted, deadlines });
    return items.length;
  }

  /** Sets or removes the deadline of a key or field. Returns false if there is nothing to change. */
  setDeadline(key: string, name: string, deadline: Interval | undefined): boolean {
    const entry = this.data[key];
    if (entry === undefined || (deadline ?? entry.deadlines[name]) === undefined) return false;
    const { [name]: _, ...others } = entry.deadlines;
    this.put(key, { ...entry, deadlines: deadline ? { ...others, [name]: deadline } : others });
    return true;
  }

  /** The deadline that a command's `EX` or `PX` option asks for. */
  deadlineIn(options: Words): Interval | undefined {
    const at = options.findIndex((word) => word === 'EX' || word === 'PX');
    return at < 0 ? undefined : this.now.deadlineAfter(Number(options[at + 1]) * (options[at] === 'EX' ? 1_000 : 1));
  }
}
