/** Errors that end or restart replication from Redis. */

/** The replication stream can't be applied from this point, so a new full copy is needed. */
export class CopyNeeded extends Error {}

/** Retrying will not help; the user must intervene. */
export class FatalFollowError extends Error {}

/** A client ran `REPLICAOF NO ONE`, or another process took over the replication. */
export class TakenOver extends FatalFollowError {}

/** The reply to a run that was stopped or replaced. `cartwheel follow` of every release matches this text. */
export const TAKEN_OVER = 'ERR the cluster does not follow this any more';
