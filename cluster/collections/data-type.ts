/** The interface between the cluster and the server's data types. The cluster stores elements and knows no command. */

import type { CollectionType, Element } from '../versioning/collection.js';
import { collectionClock } from '../versioning/collection.js';
import type { FoldedSibling } from '../versioning/counter-fold.js';
import type { Written } from '../versioning/encoded.js';
import { COLLECTION } from '../versioning/kinds.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import type { ElementChanges, ElementLog } from './element-log.js';
import type { PackedElements } from './packed/packed-elements.js';

/** The stored state from which a live value is built. */
export interface KeyHeld {
  /** The newest value, if it is live. */
  readonly newest: FoldedSibling | undefined;
  /** Live siblings of `newest`. */
  readonly beside: readonly FoldedSibling[];
  /** What deletions of collections under this key have seen. A new collection starts with this clock. */
  readonly seen: VersionVector;
  /** Writes up to this counter were flushed. */
  readonly flushedUpTo: number;
  readonly nowMs: number;
}

/** `count` elements are not loaded. Of a list or a stream, all names before `from` and from `to` on are loaded. */
export interface Gap {
  readonly from: string;
  readonly to: string;
  readonly count: number;
}

/** An end of a gap. */
export type Side = 'front' | 'back' | 'both';

/** Thrown by a data type when a command reaches into a gap. The command is rolled back, and runs again with more elements. */
export class NotRead extends Error {
  constructor(readonly side: Side) {
    super('elements of a collection are not loaded');
  }
}

export interface DataType<T = unknown> {
  /** Set for collections. Only their values stay decoded between commands, and only they need the optional methods. */
  readonly name?: CollectionType;
  /** Whether its commands replace a value of any type. */
  readonly replaces?: boolean;
  /** Decodes the value; a many-row collection starts empty. Undefined: the key holds another type. */
  open(held: KeyHeld, log: ElementLog): T | undefined;
  /** Encodes a changed value as one row. `dot` is its last write. */
  close(value: T, held: KeyHeld, dot: Dot): Written;
  isMissing(value: T): boolean;
  size?(value: T): number;
  /** The elements in the order of the type. */
  each?(value: T): Iterable<Element>;
  /** Writes elements of another key as new ones. */
  copy?(value: T, elements: readonly Element[]): void;
  /** The elements with the names that `copy` would give them, if these differ. */
  named?(value: T, elements: Iterable<Element>): Iterable<Element> | undefined;
  /** Sets elements without logging them: loaded ones, or their state before a rollback. */
  take?(value: T, changes: ElementChanges): void;
  /** Sets the gap. Lists and streams throw `NotRead` in it; the other types only add its count to their size. */
  lacks?(value: T, gap: Gap | undefined): void;
  /** The off-heap form of a hash, a set or a sorted set. */
  packed?(value: T): PackedElements | undefined;
}

/** The clock of a one-row collection after a write with `dot`. */
export function clockAfter({ newest, seen }: KeyHeld, dot: Dot): VersionVector {
  return (newest?.kind === COLLECTION ? collectionClock(newest.value) : new Map(seen.size > 0 ? seen : undefined)).set(
    dot.actor,
    dot.counter,
  );
}

/** One step of a scan: the names from `from` up to `to`, and the cursor that follows. */
export interface ScanStep {
  readonly from: string;
  readonly to: string | undefined;
  readonly next: number;
}
