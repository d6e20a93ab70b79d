/** The reason for each conflict. Clients see these texts, and other nodes recognize some conflicts by them. */
const CONFLICT_REASONS = {
  NotLeader: 'another node leads the key',
  LeaderGone: 'the nodes that lead its keys keep going away',
  KeyBusy: 'a large collection is being read',
  IndexBuilding: 'the score index of a sorted set is being built',
  LocksRevoked: 'the transaction took too long, and its keys were given to others',
  LocksTaken: 'its keys are locked by other transactions',
  RowsChanged: 'a collection keeps changing while it is read',
  BatchRefused: 'the replicas have refused a batch',
  RequestFenced: 'the origin of a request has abandoned it',
} as const;

/**
 * The request collided with another one or with a change of leader, and wrote nothing. The request path handles each
 * code in its own way. A client sees it as `Overloaded`.
 */
interface Conflict {
  readonly code: keyof typeof CONFLICT_REASONS;
  readonly reason: string;
}

/** The expected ways in which a request can fail. They are values with a stable code, never exceptions. */
export type Failure =
  /**
   * Fewer than W replicas acknowledged. `attempted`: a replica may hold the write, so it may still persist.
   * `isLedElsewhere`: a replica rejected the write because the key has a different leader now.
   */
  | {
      readonly code: 'WriteQuorumNotMet';
      readonly answered: number;
      readonly needed: number;
      readonly attempted: boolean;
      readonly isLedElsewhere?: boolean;
      /** `answered` and `needed` count zones instead of replicas. */
      readonly countsZones?: boolean;
      /** They count machines. The peer protocol does not carry this flag. */
      readonly countsMachines?: boolean;
    }
  /** Fewer than R replicas answered. */
  | { readonly code: 'ReadQuorumNotMet'; readonly answered: number; readonly needed: number }
  /**
   * The local store failed to read or write. `isCorruption`: the key's stored data is corrupt, so a retry will fail
   * too. `wroteNothing`: nothing was sent to other nodes. `isDiskFull`: the disk is nearly full.
   */
  | {
      readonly code: 'StoreFailed';
      readonly reason: string;
      readonly isCorruption?: boolean;
      readonly wroteNothing?: boolean;
      readonly isDiskFull?: boolean;
    }
  /**
   * The request was forwarded to a node that became unreachable or violated the protocol. It may or may not have taken
   * effect.
   */
  | { readonly code: 'OutcomeUnknown'; readonly reason: string }
  /** This write can't be accepted, now or later. Nothing was written. */
  | { readonly code: 'Refused'; readonly reason: string }
  /**
   * The update is invalid for the current value. `reason` is Redis's error text without its code. Nothing was written.
   */
  | { readonly code: 'NotApplicable'; readonly reason: string }
  /** A majority of a strict key's replicas is unreachable, or the key is still becoming strict. Nothing was written. */
  | { readonly code: 'Unavailable'; readonly reason: string }
  /** A bounded queue of this node is full. Nothing was written. */
  | { readonly code: 'Overloaded'; readonly reason: string }
  | Conflict;

export function conflict(code: Conflict['code']): Conflict {
  return { code, reason: CONFLICT_REASONS[code] };
}

export function isConflict(failure: Failure): failure is Conflict {
  return failure.code in CONFLICT_REASONS;
}

/** Whether nothing was written, and the same request may succeed a moment later. */
export function isTransient(failure: Failure | undefined): boolean {
  return failure !== undefined && (failure.code === 'Overloaded' || isConflict(failure));
}
