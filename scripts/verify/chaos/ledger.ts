/**
 * The client-side history of a chaos run: each write's unique id, start time, end time and outcome. It is based only on
 * the replies that clients received.
 */

/**
 * How a write ended. `without effect`: a delete that found nothing to delete. `unknown`: it may have taken effect, or
 * still take effect at any later time.
 */
export type Outcome = 'in flight' | 'acknowledged' | 'without effect' | 'refused' | 'unknown';

/** `fleeting`: a SET with a short TTL. `add`: an INCRBY. `move`: an atomic transfer between two counters. */
export type WriteKind = 'set' | 'fleeting' | 'delete' | 'add' | 'move';

export interface Write {
  /** Unique id, which is also the prefix of the written value. */
  readonly id: string;
  readonly key: string;
  readonly kind: WriteKind;
  readonly port: number;
  readonly startMs: number;
  outcome: Outcome;
  /** When the reply arrived. Infinity if the outcome is unknown, since the write may take effect at any later time. */
  endMs: number;
}

/** A write that replaces the cart versions its client read with their merged, modified contents. */
export interface CartWrite extends Write {
  /** The cart's contents after the write. A newly added item is named after the write's id. */
  readonly items: readonly string[];
  /** Items that the client had read and is removing. */
  readonly removed: readonly string[];
}

/** An increment of a counter. */
export interface Addition extends Write {
  readonly amount: number;
}

/** An amount that is moved from the account at `key` to another. */
export interface Transfer extends Write {
  readonly to: string;
  readonly amount: number;
}

/** The result of a plain GET. */
export interface Read {
  readonly key: string;
  /** Id of the write whose value was returned, or undefined if the key was missing. */
  readonly id: string | undefined;
  readonly port: number;
  readonly startMs: number;
  readonly endMs: number;
}

export class Ledger {
  /** Reads of plain keys, in reply order. */
  readonly reads: Read[] = [];
  readonly transfers: Transfer[] = [];
  /** Set members that a client tried to remove, identified by the id of the write that added them. */
  readonly removedMembers = new Set<string>();
  readonly #members = new Map<string, Write[]>();
  readonly #hashAdditions = new Map<string, Addition[]>();
  readonly #additions = new Map<string, Addition[]>();
  readonly #writes = new Map<string, Write[]>();
  readonly #carts = new Map<string, CartWrite[]>();
  #count = 0;

  /** Plain keys that were written or deleted. */
  plainKeys(): readonly string[] {
    return [...this.#writes.keys()];
  }

  cartKeys(): readonly string[] {
    return [...this.#carts.keys()];
  }

  /** Counter keys, which clients only increment. */
  counterKeys(): readonly string[] {
    return [...this.#additions.keys()];
  }

  /** The keys involved in transfers. */
  accounts(): readonly string[] {
    return [...new Set(this.transfers.flatMap(({ key, to }) => [key, to]))];
  }

  setKeys(): readonly string[] {
    return [...this.#members.keys()];
  }

  membersOf(key: string): readonly Write[] {
    return this.#members.get(key) ?? [];
  }

  /** Hashes with a single counter field. */
  hashKeys(): readonly string[] {
    return [...this.#hashAdditions.keys()];
  }

  hashAdditionsTo(key: string): readonly Addition[] {
    return this.#hashAdditions.get(key) ?? [];
  }

  additionsTo(key: string): readonly Addition[] {
    return this.#additions.get(key) ?? [];
  }

  writesOf(key: string): readonly Write[] {
    return this.#writes.get(key) ?? [];
  }

  cartWritesOf(key: string): readonly CartWrite[] {
    return this.#carts.get(key) ?? [];
  }

  /** Records the start of a SET or DEL on a plain key. */
  begin(key: string, kind: WriteKind, port: number, startMs: number): Write {
    const write: Write = { ...this.#base(key, port, startMs), kind };
    append(this.#writes, write);
    return write;
  }

  /** Records the start of an SADD. */
  beginMember(key: string, port: number, startMs: number): Write {
    const write: Write = { ...this.#base(key, port, startMs), kind: 'set' };
    append(this.#members, write);
    return write;
  }

  /** Records the start of an increment of a counter key or, with `isInHash`, of a hash field. */
  beginAddition(key: string, amount: number, port: number, startMs: number, isInHash = false): Addition {
    const addition = { ...this.#base(key, port, startMs), kind: 'add' as const, amount };
    append(isInHash ? this.#hashAdditions : this.#additions, addition);
    return addition;
  }

  /** Records the start of a transfer and assigns it a unique amount. */
  beginTransfer(from: string, to: string, port: number, startMs: number): Transfer {
    const amount = this.transfers.length + 1;
    const transfer = { ...this.#base(from, port, startMs), kind: 'move' as const, to, amount };
    this.transfers.push(transfer);
    return transfer;
  }

  /**
   * Records the start of a cart write by a client that read `items`. The write drops the `removed` items, or adds one
   * new item if `removed` is empty.
   */
  beginCart(
    key: string,
    items: readonly string[],
    removed: readonly string[],
    port: number,
    startMs: number,
  ): CartWrite {
    const base = this.#base(key, port, startMs);
    const kept = items.filter((item) => !removed.includes(item));
    const kind = 'set' as const;
    const write = { ...base, kind, items: removed.length === 0 ? [...kept, base.id] : kept, removed };
    append(this.#carts, write);
    return write;
  }

  #base(key: string, port: number, startMs: number): Omit<Write, 'kind'> {
    const id = `w${(this.#count++).toString(36)}`;
    return { id, key, port, startMs, outcome: 'in flight', endMs: Number.POSITIVE_INFINITY };
  }
}

function append<W extends Write>(byKey: Map<string, W[]>, write: W): void {
  const writes = byKey.get(write.key);
  if (writes === undefined) byKey.set(write.key, [write]);
  else writes.push(write);
}

/** Builds a value from a write's id and a payload. */
export function valueFrom(id: string, rest: string): string {
  return `${id}.${rest}`;
}

/** Extracts the write id from a value. */
export function idIn(value: string): string {
  return value.split('.', 1)[0] ?? '';
}

/** Extracts the items from a cart value. */
export function itemsIn(value: string): string[] {
  return value
    .slice(value.indexOf('.') + 1)
    .split(',')
    .filter((item) => item !== '');
}
