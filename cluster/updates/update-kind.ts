/** The interface that every kind of update implements, with its input and outcome types. */

import type { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import type { Written } from '../versioning/codec.js';
import { COLLECTION, LARGE } from '../versioning/kinds.js';
import { deleteCollections } from '../versioning/merging/collection-write.js';
import type { Revision } from '../versioning/merging/revision.js';
import { type Dot, isLive, type Sibling, type VersionVector } from '../versioning/object.js';

/** The current contents of a key. All lists are ordered newest first. */
export interface UpdatedKey {
  readonly siblings: readonly Sibling[];
  /** The siblings after merging counters and collections, including deleted and expired values. */
  readonly values: readonly Sibling[];
  /** The values that are visible to a read. */
  readonly live: readonly Sibling[];
}

/** The state of the local node that an update depends on. */
export interface UpdateEnv {
  readonly nowMs: number;
  /** If set, only the newest value can be visible (see `visibleSibling`). A context still covers all siblings. */
  readonly newestDecides: boolean;
  /** Returns the circumstances of a new write. */
  readonly revise: () => Revision;
  /** Whether the key holds this write, or a later write or flush has replaced it. */
  readonly hasSeen: (dot: Dot) => boolean;
}

/** The result of an update. If `written` is undefined, nothing is written. */
export interface UpdateOutcome {
  /** Whether the command should report that the update took effect. */
  readonly applied: boolean;
  /** The newest live value before the update, or an operation's response. */
  readonly previous: Buffer | undefined;
  /** Error message if the current value does not permit the update. Nothing is written in that case. */
  readonly refusal?: string;
  readonly written: readonly Written[] | undefined;
  readonly context: VersionVector | undefined;
  /**
   * Backdates the write by up to this many µs, while keeping it newer than the value it was derived from. Concurrent
   * writes that the update has not seen then win over it.
   */
  readonly backdateUs?: number;
}

/** Encodes and applies one kind of update, whose data type is `C`. All functions are pure. */
export interface UpdateKind<C> {
  /** Identifies the kind in a forwarded request (`forward-message.ts`). Existing codes must not change. */
  readonly code: number;
  /** Encodes the update's fields. `isRetry` means that another node may already have applied it. */
  encode(writer: FieldWriter, update: C, isRetry: boolean): void;
  /** Throws `MalformedFields`. */
  decode(reader: FieldReader, isRetry: boolean): C;
  /** Returns the maximum length of the resulting value. */
  bytesMax(update: C): number;
  apply(state: UpdatedKey, update: C, env: UpdateEnv): UpdateOutcome;
  /**
   * Applies an update that may already have been applied. Values with a counter up to `sinceCounter` predate the
   * original request. Returns undefined if the first attempt's outcome, or the correct reply, cannot be determined.
   */
  applyRetry(state: UpdatedKey, update: C, env: UpdateEnv, sinceCounter: number): UpdateOutcome | undefined;
}

export const TOMBSTONE: Written = { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };
export const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

/**
 * Returns the tombstone that replaces all of a key's values. For a collection, it carries the clock of the element
 * writes that the delete observed.
 */
export function tombstoneOf({ siblings, values }: Omit<UpdatedKey, 'live'>, { revise }: UpdateEnv): Written {
  const hasCollection = values.some(({ kind, tombstone }) => !tombstone && (kind === COLLECTION || kind === LARGE));
  return hasCollection ? deleteCollections(siblings, revise()) : TOMBSTONE;
}

export function unchanged(previous: Buffer | undefined): UpdateOutcome {
  return { applied: false, previous, written: undefined, context: undefined };
}

export function refused(refusal: string): UpdateOutcome {
  return { ...unchanged(undefined), refusal };
}

export function changed(
  previous: Buffer | undefined,
  written: readonly Written[] | undefined,
  context?: VersionVector,
): UpdateOutcome {
  return { applied: true, previous, written, context };
}

export function wasDeletedSince({ siblings }: UpdatedKey, counter: number): boolean {
  return siblings.some(({ tombstone, dot }) => tombstone && dot.counter > counter);
}

/**
 * If so, the outcome of an earlier attempt is unknown. The later write may follow that attempt, or derive from the
 * value that it should have changed, as `INCR` and `SADD` do.
 */
export function wasWrittenSince({ live }: UpdatedKey, counter: number): boolean {
  return live.some(({ dot }) => dot.counter > counter);
}

export function liveSiblings({ siblings }: UpdatedKey, nowMs: number): Sibling[] {
  return siblings.filter((sibling) => isLive(sibling, nowMs));
}
