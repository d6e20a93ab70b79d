/** One key for each group of a large batch's keys that can change their leader only together. */

import { addTo } from '../bytes/add-to.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { ClaimIndex, LiveClaim } from '../quorum/eligibility/claims.js';
import { placementOf } from '../quorum/key-placement.js';
import type { Slot } from './slot.js';

interface Group {
  readonly slot: Slot;
  readonly keyspace: KeyspaceRow;
  readonly claim: LiveClaim | undefined;
}

export class LeaderSample {
  readonly #groups = new Map<Placement, Group[]>();
  readonly #claims: ClaimIndex;

  constructor(private readonly quorum: QuorumDependencies) {
    this.#claims = quorum.leaders.claims;
  }

  add(slots: Iterable<Slot>): this {
    const { keyspaces, leaders, routes } = this.quorum;
    for (const slot of slots) {
      const keyspace = keyspaces.ofRow(slot.address);
      const placement = routes.placement(slot.address.partition, keyspace.n);
      const claim = leaders.claimOn(placement, slot.address);
      const isSame = (group: Group): boolean =>
        group.keyspace === keyspace && group.claim === claim && group.slot.leader.id === slot.leader.id;
      if (this.#groups.get(placement)?.some(isSame) !== true) addTo(this.#groups, placement, { slot, keyspace, claim });
    }
    return this;
  }

  /** A change of claims or of the ring can split a group. */
  get isOutdated(): boolean {
    const { claims } = this.quorum.leaders;
    if (claims !== this.#claims && !claims.isEmpty) return true;
    return [...this.#groups].some(([placement, [{ slot }]]) => placementOf(this.quorum, slot.address) !== placement);
  }

  get slots(): Slot[] {
    return [...this.#groups.values()].flat().map(({ slot }) => slot);
  }
}
