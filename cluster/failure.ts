/** The expected ways in which a request can fail. They are values with a stable code, never exceptions. */
export type Failure =
  /**
   * Fewer than W replicas acknowledged. `attempted`: some replica may hold the write, so it may still persist. `isLedElsewhere`: one has refused it,
   * because another node leads the key by now.
   */
  | {
      readonly code: 'WriteQuorumNotMet';
      readonly answered: number;
      readonly needed: number;
      readonly attempted: boolean;
      readonly isLedElsewhere?: boolean;
    }
  /** Fewer than R replicas answered. */
  | { readonly code: 'ReadQuorumNotMet'; readonly answered: number; readonly needed: number }
  /**
   * The store of this node could not read or write. `isDamage`: what it has of the key is damaged, and can't be read later either.
   * `wroteNothing`: no other node was sent anything. `lacksRoom`: the disk is nearly full.
   */
  | {
      readonly code: 'StoreFailed';
      readonly reason: string;
      readonly isDamage?: boolean;
      readonly wroteNothing?: boolean;
      readonly lacksRoom?: boolean;
    }
  /**
   * The node that the request was forwarded to went away or broke the protocol. Whether the request took effect is
   * unknown.
   */
  | { readonly code: 'OutcomeUnknown'; readonly reason: string }
  /** This write can't be accepted, now or later. Nothing was written. */
  | { readonly code: 'Refused'; readonly reason: string }
  /** The present value does not allow the change. The reason is Redis's text, without its code. Nothing was written. */
  | { readonly code: 'NotApplicable'; readonly reason: string }
  /** A strict key has no majority, or is not strict yet. Nothing was written. */
  | { readonly code: 'Unavailable'; readonly reason: string }
  /** A bounded queue of this node is full. Nothing was written. */
  | { readonly code: 'Overloaded'; readonly reason: string };
