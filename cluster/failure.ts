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
  | { readonly code: 'Overloaded'; readonly reason: string };
