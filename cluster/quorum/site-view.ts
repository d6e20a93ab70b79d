/** What the request path and repair must know about linked sites. `cluster/sites/` keeps it up to date. */

import type { NodeId } from '../ring/ring.js';
import type { ActorId } from '../versioning/actor.js';
import type { VersionVector } from '../versioning/object.js';
import type { SiteId } from '../versioning/site-groups.js';
export class SiteView {
  /** This site's id. Undefined unless it has links. */
  id: SiteId | undefined;
  number = 0;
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

  /** Whether rows that `clock` covers may still be on their way from another site. */
  mayLackRows(clock: VersionVector): boolean {
    for (const [actor, counter] of clock) if (counter >= this.horizon && !this.isLocalActor(actor)) return true;
    return false;
  }
}
