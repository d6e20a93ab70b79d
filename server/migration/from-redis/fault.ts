/** Why following ends, or begins anew. */

/** The stream can't be repeated from here: all has to be copied anew. */
export class CopyNeeded extends Error {}

/** Trying again is of no use: the user has to do something. */
export class Unfollowable extends Error {}

/** Somebody has said `REPLICAOF NO ONE`, or copies in place of this program. */
export class TakenOver extends Unfollowable {}
