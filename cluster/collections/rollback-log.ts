/**
 * HOT PATH. Logs the element writes to one decoded value since its last commit. A rollback undoes them in reverse
 * order, and a commit turns them into rows. `Batch.rollback` (`cluster/executor/batch.ts`) uses these logs to roll back
 * entire jobs.
 */

import { copyOf } from '../bytes/short-bytes.js';
import type { Element } from '../versioning/collection.js';
import type { Dot } from '../versioning/object.js';
import type { SiteId } from '../versioning/site-groups.js';
import type { Sums } from '../versioning/sums.js';

export interface DotSource {
  /** Set if the site has links. */
  readonly siteId?: SiteId | undefined;
  nextDot(): Dot;
}

export const NO_DOTS: DotSource = {
  nextDot() {
    throw new Error('a value was written outside a job');
  },
};

interface Entry {
  readonly name: string;
  readonly before: Element | undefined;
  readonly after: Element | undefined;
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
  #dot: Dot | undefined;
  #entries: Entry[] = [];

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

  beginCommand(): void {
    this.#dot = undefined;
    this.eventFlags = 0;
    this.hasDeleted = false;
  }

  /** Logs a write, and returns the new element. `before` is the element that it replaces. */
  element(name: string, given: Buffer, expiryMs = 0, sums?: Sums, before?: Element): Element {
    const value = this.copiesValues && given.length > 0 ? copyOf(given) : given;
    const { dot } = this;
    const after: Element = sums === undefined ? { name, value, dot, expiryMs } : { name, value, dot, expiryMs, sums };
    if (expiryMs !== 0) this.hasExpiries = true;
    this.#append({ name, before, after });
    return after;
  }

  deleted(before: Element): void {
    this.lastDot = this.dot;
    this.hasDeleted = true;
    this.#append({ name: before.name, before, after: undefined });
  }

  /** Logs that the whole value is replaced, and returns the dot of that write. Only for types that are not kept decoded. */
  replaced(): Dot {
    this.#append({ name: '', before: undefined, after: undefined });
    return this.dot;
  }

  /** The names of the elements that were written after the first `length` writes, in order. */
  namesSince(length: number): string[] {
    return this.#entries.slice(length).map(({ name }) => name);
  }

  /** Discards all but the first `length` writes. Returns the element states to restore. */
  rollback(length: number): ElementChanges {
    const restored = new Map<string, Element | undefined>();
    for (const { name, before } of this.#entries.splice(length).reverse()) restored.set(name, before);
    this.version++;
    return restored;
  }

  /** The final state of each written element. Empties the log. */
  drain(): ElementChanges {
    const changes = new Map<string, Element | undefined>();
    for (const { name, after } of this.#entries) changes.set(name, after);
    this.clear();
    return changes;
  }

  clear(): void {
    this.#entries = [];
  }

  #append(entry: Entry): void {
    this.#entries.push(entry);
    this.version++;
  }
}

/** New states of elements, by name. Undefined means deleted. */
export type ElementChanges = ReadonlyMap<string, Element | undefined>;
