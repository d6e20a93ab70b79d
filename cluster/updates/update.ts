/**
 * Read-modify-write updates, represented as data, and the functions that apply them. Updates that compute on a single
 * value or collection are called operations and are registered in `operations.ts`.
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import { type ObjectBytes, siblingsIn } from '../versioning/codec.js';
import { foldSiblings } from '../versioning/folded.js';
import { isLive } from '../versioning/object.js';
import { DELETE, type DeleteUpdate } from './delete.js';
import { EXPIRE, EXPIRE_AFTER_TTL, EXPIRE_IF_STRING, type ExpireUpdate } from './expire.js';
import { INCREMENT, type Increment } from './increment.js';
import type { OperationUpdate } from './operation.js';
import { OPERATE } from './operations.js';
import { isBlind, SET, type SetUpdate } from './set.js';
import type { UpdatedKey, UpdateEnv, UpdateKind, UpdateOutcome } from './update-kind.js';

export type Update = SetUpdate | DeleteUpdate | ExpireUpdate | OperationUpdate | Increment;

const KINDS: { readonly [K in Update['kind']]: UpdateKind<Extract<Update, { kind: K }>> } = {
  set: SET,
  delete: DELETE,
  expire: EXPIRE,
  operate: OPERATE,
  increment: INCREMENT,
};

const MISSING: UpdatedKey = { siblings: [], values: [], live: [] };
const ALL_KINDS = Object.values(KINDS);

export function kindOf(update: Update): UpdateKind<Update> {
  return KINDS[update.kind];
}

export function isPlainSet(update: Update): update is SetUpdate & { readonly condition: 'always' } {
  return update.kind === 'set' && isBlind(update);
}

/** Whether the client's reply needs the outcome's `previous`, which may be a long value. */
export function needsPrevious(update: Update): boolean {
  if (update.kind === 'set') return update.returnsPrevious;
  return update.kind === 'expire' ? (update.condition & EXPIRE_IF_STRING) !== 0 : update.kind !== 'delete';
}

/** The update's relative TTL, if it has one. */
export function ttlOf(update: Update): number | undefined {
  return 'ttlMs' in update ? update.ttlMs : undefined;
}

/** The update for a leader before protocol 17, whose TTL counts from when the command was parsed. */
export function withoutTtl(update: Update): Update {
  if (!('ttlMs' in update) || update.ttlMs === undefined) return update;
  if (update.kind !== 'expire') return { ...update, ttlMs: undefined };
  return { ...update, ttlMs: undefined, condition: update.condition | EXPIRE_AFTER_TTL };
}

/** Looks up an update kind by its wire code. Throws `MalformedFields` for an unknown code. */
export function kindWithCode(code: number): UpdateKind<Update> {
  for (const kind of ALL_KINDS) if (kind.code === code) return kind;
  throw new MalformedFields(`unknown operation ${code}`);
}

/** Applies `update` to `object`, which is null for a missing key. Pure. */
export function applyUpdate(object: ObjectBytes | null, update: Update, env: UpdateEnv): UpdateOutcome {
  return kindOf(update).apply(keyStateOf(object, env), update, env);
}

/**
 * Retries an update that was sent to a node that then became unreachable, so it may already have been applied. If the
 * key holds the result the update would have produced, that result is rewritten so that W replicas have it, and the
 * client gets a success reply. Deletes and expiries skip values written since the original request, because those may
 * follow the first attempt (e.g. a lock that another client has since acquired). Returns undefined if the outcome
 * cannot be determined.
 */
export function applyRetry(
  object: ObjectBytes | null,
  update: Update,
  env: UpdateEnv,
  sinceCounter: number,
): UpdateOutcome | undefined {
  return kindOf(update).applyRetry(keyStateOf(object, env), update, env, sinceCounter);
}

/** Decodes `object` into the state that an update operates on. */
function keyStateOf(
  object: ObjectBytes | null,
  { nowMs, newestDecides }: Pick<UpdateEnv, 'nowMs' | 'newestDecides'>,
): UpdatedKey {
  if (object === null) return MISSING;
  const siblings = siblingsIn(object);
  const values = foldSiblings(siblings, nowMs);
  const live = (newestDecides ? values.slice(0, 1) : values).filter((value) => isLive(value, nowMs));
  return { siblings, values, live };
}
