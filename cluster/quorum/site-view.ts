/** What the request path and repair must know about linked sites. `cluster/sites/` keeps it up to date. */

import type { Failure } from '../failure.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import type { Address, KeyCursor } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ActorId, SiteId } from '../versioning/actor.js';
import type { VersionVector } from '../versioning/object.js';
export interface HomeRule {
  readonly prefix: string;
  /** Undefined if this site may write the keys. */
  readonly refusal: Failure | undefined;
  /** Set if the keys have no home, although a shorter prefix has one. */
  readonly isExempt?: true;
}

const NO_HOME: Failure = {
  code: 'NotApplicable',
  reason: 'READONLY a strict key needs a home site: set one with cartwheel link home',
};
/** The clock entries around the horizon that truncation spares: the last one before it, and the first ones after it. */
const SPARED_ENTRIES = 4;

export class SiteView {
  /** This site's id. Undefined unless it has links. */
  id: SiteId | undefined;
  /** Whether the site has or had links. A former site may still write its keys, and may be merged again. */
  wasLinked = false;
  number = 0;
  /** The number of linked sites, including this one. */
  count = 1;
  /** Longest prefix first. */
  homes: readonly HomeRule[] = [];
  /** Every site has all writes that any site acknowledged before this hybrid time. */
  horizon = Number.POSITIVE_INFINITY;
  /** Every site has all writes that are concurrent with a write before this hybrid time. */
  settled = 0;
  /** This site may reap tombstones that were written before this hybrid time. */
  reapableBefore = Number.POSITIVE_INFINITY;
  /** Estimated bytes that this node would have freed by now if all sites had its writes. */
  readonly retained = { tombstoneBytes: 0, elementBytes: 0 };
  /** Whether `retained` exceeds half of `link-retain-bytes`. */
  isShortOfSpace = false;
  /** Called when a replica has not stored a write that this node coordinated. */
  onMissed: (id: NodeId) => void = () => undefined;
  #passed = { horizon: 0, at: 0 };

  constructor(
    readonly tombstoneGraceMs: number,
    private readonly keyspaces: Pick<Keyspaces, 'of' | 'ofRow'>,
    readonly isLocalActor: (actor: ActorId) => boolean,
  ) {}

  get isLinked(): boolean {
    return this.id !== undefined;
  }

  /** Whether the row is replicated to other sites. */
  isShared(row: KeyCursor): boolean {
    return this.id !== undefined && !this.keyspaces.ofRow(row).isLocal;
  }

  /** Whether another site may have the row. */
  wasShared(row: KeyCursor): boolean {
    return this.wasLinked && !this.keyspaces.ofRow(row).isLocal;
  }

  /** `now` is the hybrid time. A time is settled once the horizon has passed it, and then the moment when it did. */
  advanceHorizon(horizon: number, now: number): void {
    this.horizon = horizon;
    if (!this.isLinked) this.#passed = { horizon: 0, at: 0 };
    else if (horizon > this.#passed.at) {
      this.settled = this.#passed.horizon;
      this.#passed = { horizon, at: now };
    }
  }

  horizonOf(row: KeyCursor): number {
    return this.isShared(row) ? this.horizon : Number.POSITIVE_INFINITY;
  }

  /** HOT PATH. Returns a failure if the key has a home, and this site may not write it. */
  writeRefusal({ key }: Pick<Address, 'key'>): Failure | undefined {
    return this.homes.length === 0 ? undefined : this.#homeOf(key)?.refusal;
  }

  /** Whether only one site writes the key. */
  hasHome({ key }: Pick<Address, 'key'>): boolean {
    return this.homes.length > 0 && this.#homeOf(key) !== undefined;
  }

  /** Only the home of a strict key may read or write it. */
  strictRefusal(address: Address): Failure | undefined {
    const home = this.#homeOf(address.key);
    return home === undefined && this.isShared(address) ? NO_HOME : home?.refusal;
  }

  /**
   * The actors that probably wrote the version that a disconnected site has. If their clock entries were dropped, that
   * version would return as a sibling.
   */
  actorsAtHorizon(clock: VersionVector): ActorId[] {
    const entries = [...clock].sort(([, a], [, b]) => a - b);
    const first = Math.max(
      0,
      entries.findLastIndex(([, counter]) => counter < this.horizon),
    );
    return entries.slice(first, first + SPARED_ENTRIES).map(([actor]) => actor);
  }

  /** Whether rows that `clock` covers may still be on their way from another site. */
  mayLackRows(clock: VersionVector): boolean {
    for (const [actor, counter] of clock) if (counter >= this.horizon && !this.isLocalActor(actor)) return true;
    return false;
  }

  #homeOf(key: string): HomeRule | undefined {
    for (const rule of this.homes) {
      if (key.startsWith(rule.prefix)) return rule.isExempt || this.keyspaces.of(key).isLocal ? undefined : rule;
    }
    return undefined;
  }
}
