/** What the request path and repair must know about linked sites. `cluster/sites/` keeps it up to date. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ActorId } from '../versioning/actor.js';
import type { VersionVector } from '../versioning/object.js';
import type { SiteId } from '../versioning/site-groups.js';
export interface HomeRule {
  readonly prefix: string;
  /** Undefined if this site is the home. */
  readonly refusal: Failure | undefined;
}

export class SiteView {
  /** This site's id. Undefined unless it has links. */
  id: SiteId | undefined;
  number = 0;
  /** Longest prefix first. */
  homes: readonly HomeRule[] = [];
  /** Every site has all writes that any site acknowledged before this hybrid time. */
  horizon = Number.POSITIVE_INFINITY;
  /** This site may reap tombstones that were written before this hybrid time. */
  reapableBefore = Number.POSITIVE_INFINITY;
  /** Called when a replica has not stored a write that this node coordinated. */
  onMissed: (id: NodeId) => void = () => undefined;

  constructor(
    readonly tombstoneGraceMs: number,
    private readonly isLocalActor: (actor: ActorId) => boolean,
  ) {}

  get isLinked(): boolean {
    return this.id !== undefined;
  }

  /** HOT PATH. Returns a failure if the key has a home, and this site may not write it. */
  writeRefusal({ key }: Address): Failure | undefined {
    if (this.homes.length === 0) return undefined;
    for (const { prefix, refusal } of this.homes) if (key.startsWith(prefix)) return refusal;
    return undefined;
  }

  /** Whether rows that `clock` covers may still be on their way from another site. */
  mayLackRows(clock: VersionVector): boolean {
    for (const [actor, counter] of clock) if (counter >= this.horizon && !this.isLocalActor(actor)) return true;
    return false;
  }
}
