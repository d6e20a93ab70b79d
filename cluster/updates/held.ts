/** What a change finds, and what comes of it. */

import type { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import type { ActorId } from '../versioning/actor.js';
import { collectionClock, encodeSeen } from '../versioning/collection.js';
import type { FoldedSibling } from '../versioning/counter-fold.js';
import type { Written } from '../versioning/encoded.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import type { LargeHead } from '../versioning/large-collection.js';
import { decodeHead } from '../versioning/large-collection.js';
import { type Dot, isLive, joinClocks, type Sibling, type VersionVector } from '../versioning/object.js';

/** What a key holds. The newest comes first. */
export interface Held {
  readonly siblings: readonly Sibling[];
  /** What they come to, dead ones too. */
  readonly values: readonly FoldedSibling[];
  /** What a read shows of that. */
  readonly live: readonly FoldedSibling[];
}

/** What a change needs to know about the node that applies it. */
export interface Applying {
  readonly nowMs: number;
  /** As in `shownSibling`. A context covers all siblings in any case. */
  readonly newestDecides: boolean;
  /** The actor for increments: the one that would mint the next dot of the key. */
  readonly actor: ActorId;
  /** The epoch of a missing key. Undefined if this node can't know that the key is missing. */
  readonly absentEpoch: Dot | undefined;
  /** The newest writes of a large collection's elements, by actor. */
  readonly elementsSeen?: () => VersionVector;
}

/** The result of a change. If `written` is undefined, nothing is written. */
export interface ChangeOutcome {
  /** Whether the change took effect, in the sense of its command. */
  readonly applied: boolean;
  /** The newest live value before the change, or the answer of an operation. */
  readonly previous: Buffer | undefined;
  /** Why the present value does not allow the change. Nothing is written then. */
  readonly refusal?: string;
  readonly written: readonly Written[] | undefined;
  readonly context: VersionVector | undefined;
  /**
   * It is made of what was there. So it counts as written so many µs ago, but after that. What others write at the same time, and this
   * change has not seen, is newer then.
   */
  readonly datedBackUs?: number;
}

/** A kind of change. `C` is the change as data. All functions are pure. */
export interface ChangeKind<C> {
  /** Its code in a forwarded request (`forwarded.ts`). Append-only. */
  readonly code: number;
  /** Writes its fields. `again`: another node may have run it. */
  encode(writer: FieldWriter, change: C, again: boolean): void;
  /** Throws `MalformedFields`. */
  decode(reader: FieldReader, again: boolean): C;
  /** The length of the longest value that can come of it. */
  bytesMax(change: C): number;
  apply(held: Held, change: C, applying: Applying): ChangeOutcome;
  /**
   * Applies a change that may have been applied before. Values with a counter up to `sinceCounter` were written before it
   * was asked for. Undefined: it can't be known whether it was applied, or what to tell the client.
   */
  applyAgain(held: Held, change: C, applying: Applying, sinceCounter: number): ChangeOutcome | undefined;
}

export const TOMBSTONE: Written = { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };
export const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

/** What is written in place of all that a key holds. A deleted collection leaves what the deletion has seen of it. */
export function tombstoneOf({ values }: Held, { elementsSeen }: Applying): Written {
  const collection = values.find(({ kind, tombstone }) => !tombstone && (kind === COLLECTION || kind === LARGE));
  if (collection === undefined) return TOMBSTONE;
  const { kind, value } = collection;
  const seen =
    kind === COLLECTION ? collectionClock(value) : seenOfRows(decodeHead(value), elementsSeen?.() ?? new Map());
  return { tombstone: true, expiryMs: 0, value: encodeSeen(seen) };
}

/** All that the deletion of a many-row collection has seen. `rows` is the clock of its element rows. */
export function seenOfRows({ hidden, grownFrom }: LargeHead, rows: VersionVector): VersionVector {
  return joinClocks(joinClocks(hidden, grownFrom), rows);
}

export function unchanged(previous: Buffer | undefined): ChangeOutcome {
  return { applied: false, previous, written: undefined, context: undefined };
}

export function refused(refusal: string): ChangeOutcome {
  return { ...unchanged(undefined), refusal };
}

export function changed(
  previous: Buffer | undefined,
  written: readonly Written[] | undefined,
  context?: VersionVector,
): ChangeOutcome {
  return { applied: true, previous, written, context };
}

export function wasDeletedSince({ siblings }: Held, counter: number): boolean {
  return siblings.some(({ tombstone, dot }) => tombstone && dot.counter > counter);
}

export function liveSiblings({ siblings }: Held, nowMs: number): Sibling[] {
  return siblings.filter((sibling) => isLive(sibling, nowMs));
}
