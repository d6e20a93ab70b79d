/** What the pop of a blocking command tells the key's leader, so that it overtakes no blocked client. */
import type { NodeId } from '../ring/ring.js';
import type { CollectionType } from '../versioning/collection.js';

export interface PopTurn {
  /** The client's node. */
  readonly node: NodeId;
  /** The hybrid clock counter at which the command arrived. */
  readonly id: number;
  readonly type: CollectionType;
  /** For a stream: the consumer group, as a binary string. */
  readonly group: string | undefined;
  /** Whether the client is in the key's wait queue. */
  readonly isWaiting: boolean;
  /** The pop may take no element with a higher counter, because an earlier key of its command may have one too. */
  readonly counterMax: number | undefined;
}

/** Whether a pop may take elements, of which the newest was written at `counter`. */
export type MayTake = (counter: number) => boolean;

/** Checks `counterMax`, but not the wait queue. */
export function takesOldEnough({ counterMax = Number.POSITIVE_INFINITY }: PopTurn): MayTake {
  return (counter) => counter <= counterMax;
}
