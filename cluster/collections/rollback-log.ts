/**
 * HOT PATH. Logs the element writes to one decoded value since its last commit. A rollback undoes them in reverse
 * order, and a commit turns them into rows. `Batch.rollback` (`cluster/executor/batch.ts`) uses these logs to roll back
 * entire jobs.
 */

import { addTo } from '../bytes/add-to.js';
import { copyOf } from '../bytes/short-bytes.js';
import type { Element } from '../versioning/collection.js';
import type { ElementWrite, Intent } from '../versioning/merging/element-entries.js';
import type { Revision } from '../versioning/merging/revision.js';
import type { Dot } from '../versioning/object.js';

/** Who else may be writing a key right now. */
export interface Writers {
  /** This site's number. */
  readonly site: number;
  /** How many sites write the key: one, unless it is linked and has no home. */
  readonly siteCount: number;
  /** Whether the other side of a network partition within this site may write it too. */
  readonly isPartitioned: boolean;
  /** See `Horizon.mayConflict`. */
  readonly mayConflict: boolean;
}

export interface DotSource {
  /** Undefined outside a job. */
  readonly writers?: Writers;
  /** Whether assigning an unchanged value must be a write, because a concurrent removal may exist (rule 5). */
  readonly rewritesUnchanged?: boolean;
  /** Whether no write to the key can be concurrent with this one, even if the network is partitioned right now. */
  readonly isSoleWriter?: boolean;
  nextDot(): Dot;
  /** The circumstances of a write with this dot. `nowMs` is the time at which it has read the key. */
  revision(dot: Dot, nowMs?: number): Revision;
}

function outsideJob(): never {
  throw new Error('a value was written outside a job');
}

export const NO_DOTS: DotSource = { nextDot: outsideJob, revision: outsideJob };

const NO_ELEMENTS: readonly Element[] = [];

/** The earliest expiry in a log, the index of its write, and the earliest before that write. */
interface FirstExpiry {
  readonly expiryMs: number;
  readonly at: number;
  readonly before: FirstExpiry | undefined;
}

export class RollbackLog {
  /** The dot of the latest write. */
  lastDot: Dot | undefined;
  /** Increases with every write and rollback. */
  version = 0;
  /** Flags that the running command sets for keyspace events. */
  eventFlags = 0;
  /** Whether the running command has deleted an element. */
  hasDeleted = false;
  /** Whether an element with its own expiry was written. */
  hasExpiries = false;
  /** How many writes of the running command have left their element as it was. */
  unchanged = 0;
  /** See `CollectionWrite.lapsed`. */
  lapsed = NO_ELEMENTS;
  #hasIntents = false;
  #dot: Dot | undefined;
  #entries: ElementWrite[] = [];
  #firstExpiry: FirstExpiry | undefined;

  constructor(
    public source: DotSource,
    /** Whether written values are copied. A value that stays in memory must not keep the request's buffer alive. */
    readonly copiesValues = false,
  ) {}

  /** The dot of the running command. */
  get dot(): Dot {
    if (this.#dot === undefined) this.lastDot = this.#dot = this.source.nextDot();
    return this.#dot;
  }

  /** The number of logged writes. Can be used as a savepoint. */
  get length(): number {
    return this.#entries.length;
  }

  /** The earliest expiry among the logged writes, or infinity. */
  get firstExpiryMs(): number {
    return this.#firstExpiry?.expiryMs ?? Number.POSITIVE_INFINITY;
  }

  get writes(): readonly ElementWrite[] {
    return this.#entries;
  }

  beginCommand(): void {
    this.#dot = undefined;
    this.eventFlags = 0;
    this.hasDeleted = false;
    this.unchanged = 0;
  }

  /** Logs a write, and returns the new element. `before` is the element that it replaces. */
  element(name: string, given: Buffer, before?: Element, expiryMs = 0, intent?: Intent): Element {
    const value = this.copiesValues && given.length > 0 ? copyOf(given) : given;
    const { dot } = this;
    const after: Element = { name, value, dot, expiryMs };
    if (expiryMs !== 0) {
      this.hasExpiries = true;
      if (expiryMs < this.firstExpiryMs) this.#firstExpiry = { expiryMs, at: this.length, before: this.#firstExpiry };
    }
    if (intent !== undefined) this.#hasIntents = true;
    this.#append({ name, dot, before, after, intent });
    return after;
  }

  /** Like `element`, for a number to which `by` was added. It keeps its expiry. */
  incremented(name: string, value: Buffer, before: Element | undefined, by: string): Element {
    return this.element(name, value, before, before?.expiryMs, { kind: 'increment', by });
  }

  /** Logs an assignment of the value that the element has. Only if `DotSource.rewritesUnchanged`. */
  reassigned(before: Element): Element {
    this.unchanged++;
    return this.element(before.name, before.value, before);
  }

  deleted(before: Element): void {
    this.lastDot = this.dot;
    this.hasDeleted = true;
    this.#append({ name: before.name, dot: this.dot, before, after: undefined, intent: undefined });
  }

  /**
   * Logs that the whole value is replaced, and returns the dot of that write. Only for types that are not kept decoded.
   */
  replaced(): Dot {
    this.#append({ name: '', dot: this.dot, before: undefined, after: undefined, intent: undefined });
    return this.dot;
  }

  /** The names of the elements that were written after the first `length` writes, in order. */
  namesSince(length: number): string[] {
    return this.#entries.slice(length).map(({ name }) => name);
  }

  /** The size of the values that were written after the first `length` writes. */
  bytesSince(length: number): number {
    let bytes = 0;
    for (let at = length; at < this.#entries.length; at++) bytes += this.#entries[at].after?.value.length ?? 0;
    return bytes;
  }

  /** Discards all but the first `length` writes. Returns the element states to restore. */
  rollback(length: number): ElementChanges {
    const restored = new Map<string, Element | undefined>();
    for (const { name, before } of this.#entries.splice(length).reverse()) restored.set(name, before);
    while (this.#firstExpiry !== undefined && this.#firstExpiry.at >= length)
      this.#firstExpiry = this.#firstExpiry.before;
    this.version++;
    return restored;
  }

  /** Empties the log. */
  drain(): Drained {
    const changes = new Map<string, Element | undefined>();
    for (const { name, after } of this.#entries) changes.set(name, after);
    const writes = new Map<string, ElementWrite[]>();
    if (this.#hasIntents) for (const write of this.#entries) addTo(writes, write.name, write);
    this.clear();
    return { changes, writes };
  }

  clear(): void {
    this.#entries = [];
    this.#hasIntents = false;
    this.#firstExpiry = undefined;
    this.lapsed = NO_ELEMENTS;
  }

  #append(entry: ElementWrite): void {
    this.#entries.push(entry);
    this.version++;
  }
}

/** New states of elements, by name. Undefined means deleted. */
export type ElementChanges = ReadonlyMap<string, Element | undefined>;

export interface Drained {
  /** The final state of each written element. */
  readonly changes: ElementChanges;
  /** The writes to each element. Empty if all were plain assignments or removals. */
  readonly writes: ReadonlyMap<string, readonly ElementWrite[]>;
}
