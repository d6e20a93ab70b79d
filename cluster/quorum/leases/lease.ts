import type { Placement } from '../../placement/placement.js';
import type { Peer } from '../../wire/peer.js';

const NEVER_US = Number.NEGATIVE_INFINITY;

/** A lease that this node holds or wants. Once it has ended, only a new one with a new comparison can replace it. */
export class Lease {
  /** The other primaries. */
  readonly grantors: readonly Peer[];
  /** The monotonic time at which the first grant ends. */
  untilUs = NEVER_US;
  /** By key name, the fingerprint of each local version that a quorum read at other nodes might still miss. */
  readonly unsettled = new Map<string, number>();
  /** In the order of `grantors`. */
  readonly #grantsUntilUs: number[];
  #oldestUnsettled: string | undefined;

  constructor(
    readonly id: number,
    readonly placement: Placement,
  ) {
    this.grantors = placement.targets.slice(0, placement.n).flatMap(({ peer }) => peer ?? []);
    this.#grantsUntilUs = this.grantors.map(() => NEVER_US);
  }

  /** True also after the grant has expired, because it can then be extended without a comparison. */
  wasGrantedBy(peer: Peer): boolean {
    return this.#grantsUntilUs[this.grantors.indexOf(peer)] !== NEVER_US;
  }

  /** `untilUs` is undefined for a refusal. */
  setGrant(peer: Peer, untilUs = NEVER_US): void {
    this.#grantsUntilUs[this.grantors.indexOf(peer)] = untilUs;
    this.untilUs = Math.min(...this.#grantsUntilUs);
  }

  /** Whether the oldest unsettled version is the same as at the last call. */
  staysUnsettled(): boolean {
    const [oldest] = this.unsettled;
    const before = this.#oldestUnsettled;
    this.#oldestUnsettled = oldest?.join(' ');
    return before !== undefined && before === this.#oldestUnsettled;
  }
}
