/** The update behind `DEL` and related commands. */
import { hasSeen, isLive, type VersionVector } from '../versioning/object.js';
import { readContext, writeContext } from './context-field.js';
import {
  changed,
  liveSiblings,
  TOMBSTONE,
  tombstoneOf,
  type UpdatedKey,
  type UpdateEnv,
  type UpdateKind,
  type UpdateOutcome,
  unchanged,
  wasDeletedSince,
  wasWrittenSince,
} from './update-kind.js';

export interface DeleteUpdate {
  readonly kind: 'delete';
  /** If set, deletes only the versions this context covers. Otherwise deletes every version found on R replicas. */
  readonly context: VersionVector | undefined;
}

export const DELETE: UpdateKind<DeleteUpdate> = {
  code: 0x44,
  encode: (writer, { context }) => writeContext(writer, context),
  decode: (reader) => ({ kind: 'delete', context: readContext(reader) }),
  bytesMax: () => 0,
  apply: applyDelete,
  applyRetry(state, update, env, sinceCounter) {
    const { context } = update;
    if (context === undefined && wasWrittenSince(state, sinceCounter)) return undefined;
    const outcome = applyDelete(state, update, env);
    if (outcome.applied || !state.siblings.some(({ dot }) => dot.counter > sinceCounter)) return outcome;
    // A new value may have replaced the tombstone of the first attempt.
    if (!wasDeletedSince(state, sinceCounter)) return undefined;
    // The tombstone may be another client's, and only one of the two has removed the key.
    return context === undefined ? undefined : changed(undefined, [TOMBSTONE], context);
  },
};

function applyDelete(state: UpdatedKey, { context }: DeleteUpdate, env: UpdateEnv): UpdateOutcome {
  const { live, values } = state;
  const { nowMs } = env;
  if (context === undefined)
    return live.length === 0 ? unchanged(undefined) : changed(live[0]?.value, [tombstoneOf(state, env)]);
  // A context refers to dots, so compare it with the stored siblings rather than the merged values.
  const previous = values.find((value) => isLive(value, nowMs))?.value;
  const isSeen = liveSiblings(state, nowMs).some(({ dot }) => hasSeen(context, dot));
  return isSeen ? changed(previous, [TOMBSTONE], context) : unchanged(previous);
}
