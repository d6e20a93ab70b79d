/**
 * Read-modify-write as data: the changes that a client can ask for, and how they are applied. What works on one value or
 * one collection is an operation, with a row in `operations.ts`.
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import { type ObjectBytes, siblingsIn } from '../versioning/codec.js';
import { foldSiblings } from '../versioning/folded.js';
import { isLive } from '../versioning/object.js';
import { DELETE, type DeleteChange } from './delete.js';
import { EXPIRE, type ExpireChange } from './expire.js';
import type { Applying, ChangeKind, ChangeOutcome, Held } from './held.js';
import { INCREMENT, type Increment } from './increment.js';
import type { Operate } from './operation.js';
import { OPERATE } from './operations.js';
import { SET, type SetChange } from './set.js';

export type Change = SetChange | DeleteChange | ExpireChange | Operate | Increment;

const KINDS: { readonly [K in Change['kind']]: ChangeKind<Extract<Change, { kind: K }>> } = {
  set: SET,
  delete: DELETE,
  expire: EXPIRE,
  operate: OPERATE,
  increment: INCREMENT,
};

const ALL_KINDS = Object.values(KINDS);

export function kindOf(change: Change): ChangeKind<Change> {
  return KINDS[change.kind];
}

/** The kind with this code in a forwarded request. Throws `MalformedFields`. */
export function kindWithCode(code: number): ChangeKind<Change> {
  for (const kind of ALL_KINDS) if (kind.code === code) return kind;
  throw new MalformedFields(`operation ${code} is not known`);
}

/** Applies `change` to `object` (null: the key is missing). Pure. */
export function applyChange(object: ObjectBytes | null, change: Change, applying: Applying): ChangeOutcome {
  return kindOf(change).apply(heldIn(object, applying), change, applying);
}

/**
 * A change that runs a second time, because another node was asked before and then went away. It may have taken effect
 * there. If the key holds what the change would have left, that counts as the change's own result: it is written once
 * more, so that W replicas have it, and the client is told success. Deletions and expiries leave alone what was written
 * since they were asked for. That may have come after the first run, such as a lock that was released and taken by
 * another client. Undefined: see `ChangeKind`.
 */
export function applyAgain(
  object: ObjectBytes | null,
  change: Change,
  applying: Applying,
  sinceCounter: number,
): ChangeOutcome | undefined {
  return kindOf(change).applyAgain(heldIn(object, applying), change, applying, sinceCounter);
}

/** What `object` comes to for a change. */
function heldIn(object: ObjectBytes | null, { nowMs, newestDecides }: Pick<Applying, 'nowMs' | 'newestDecides'>): Held {
  const siblings = object === null ? [] : siblingsIn(object);
  const values = foldSiblings(siblings, nowMs);
  const live = (newestDecides ? values.slice(0, 1) : values).filter((value) => isLive(value, nowMs));
  return { siblings, values, live };
}
