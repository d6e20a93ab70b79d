/** `DEL` and its like. */
import { hasSeen, isLive, type VersionVector } from '../versioning/object.js';
import { readContext, writeContext } from './context-field.js';
import {
  type Applying,
  type ChangeKind,
  type ChangeOutcome,
  changed,
  type Held,
  liveSiblings,
  TOMBSTONE,
  tombstoneOf,
  unchanged,
  wasDeletedSince,
} from './held.js';

export interface DeleteChange {
  readonly kind: 'delete';
  /** Deletes only what this context has seen. Undefined: all that a read of R replicas finds. */
  readonly context: VersionVector | undefined;
}

export const DELETE: ChangeKind<DeleteChange> = {
  code: 0x44,
  encode: (writer, { context }) => writeContext(writer, context),
  decode: (reader) => ({ kind: 'delete', context: readContext(reader) }),
  bytesMax: () => 0,
  apply: applyDelete,
  applyAgain(held, change, applying, sinceCounter) {
    const { context } = change;
    if (context === undefined && held.live.some(({ dot }) => dot.counter > sinceCounter)) {
      return deleteOlder(held, applying.nowMs, sinceCounter);
    }
    const outcome = applyDelete(held, change, applying);
    if (outcome.applied || !wasDeletedSince(held, sinceCounter)) return outcome;
    return changed(undefined, [TOMBSTONE], context);
  },
};

function applyDelete(held: Held, { context }: DeleteChange, applying: Applying): ChangeOutcome {
  const { live, values } = held;
  const { nowMs } = applying;
  if (context === undefined)
    return live.length === 0 ? unchanged(undefined) : changed(live[0]?.value, [tombstoneOf(held, applying)]);
  // A context refers to dots, so it is compared with what is stored.
  const previous = values.find((value) => isLive(value, nowMs))?.value;
  const isSeen = liveSiblings(held, nowMs).some(({ dot }) => hasSeen(context, dot));
  return isSeen ? changed(previous, [TOMBSTONE], context) : unchanged(previous);
}

/** Deletes the siblings that existed when the deletion was asked for. */
function deleteOlder(held: Held, nowMs: number, sinceCounter: number): ChangeOutcome {
  const older = liveSiblings(held, nowMs).filter(({ dot }) => dot.counter <= sinceCounter);
  const context = new Map(older.reverse().map(({ dot }) => [dot.actor, dot.counter]));
  return changed(undefined, older.length === 0 ? undefined : [TOMBSTONE], context);
}
