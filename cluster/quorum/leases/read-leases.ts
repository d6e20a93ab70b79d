/**
 * HOT PATH (`covers`, `settle` and the write listener). A leader's side of read leases. While all other primaries of a
 * partition have granted one, the local replica has every version that a client can know of.
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, U32 } from '../../bytes/codecs.js';
import type { KeyspaceRow, Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Routes } from '../../placement/routes.js';
import { countReachable } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Identity } from '../../storage/disk/identity.js';
import type { KeyWritten } from '../../storage/replica/record-writer.js';
import type { Replica } from '../../storage/replica/replica.js';
import { INCARNATION_BYTES } from '../../versioning/actor.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import type { LeaderView } from '../eligibility/leader-view.js';
import { Lease } from './lease.js';
import {
  allowsLeases,
  LEASE_REQUEST,
  leaseId,
  parseLeaseId,
  RECALLED,
  REFUSED_LEASES,
  type RootOf,
  rulesOf,
} from './lease-messages.js';
import { BACKOFF, IDLE_MS, LEASE_MS, QUORUM_READ_EVERY, RENEW_MS, UNSETTLED_KEYS_MAX } from './limits.js';

export interface LeaseDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly replica: Pick<Replica, 'onKeyWritten' | 'serves'>;
  readonly identity: Pick<Identity, 'actorBytes'>;
  readonly keyspaces: Keyspaces;
  readonly routes: Pick<Routes, 'placement'>;
  readonly leaders: Pick<LeaderView, 'leaderOf' | 'isStopped'>;
  readonly features: Features;
  readonly rootOf: RootOf;
  /** See `Thresholds.readsPerRenewalMin`. */
  readonly readsPerRenewalMin: number;
}

export class ReadLeases {
  /** By lease id. */
  readonly #leases = new Map<number, Lease>();
  readonly #backoffs = new Map<number, { readonly untilUs: number; readonly ms: number }>();
  /** The peers that have yet to respond to a request. */
  readonly #asked = new Set<Peer>();
  readonly #rules: number;
  /** The reads that a lease could have served since `#reviewedUs`. */
  #reads = 0;
  #reviewedUs = Number.NEGATIVE_INFINITY;
  #renewedUs = Number.NEGATIVE_INFINITY;
  #grantorCount = 0;
  /** Whether leases would save more messages than their renewals cost. */
  #isBusy = false;
  #readsUntilSample = QUORUM_READ_EVERY;
  #sweep: Timer | undefined;

  constructor(private readonly deps: LeaseDependencies) {
    this.#rules = rulesOf(deps.keyspaces);
  }

  stop(): void {
    this.#leases.clear();
    this.#sweep?.stop();
  }

  /**
   * HOT PATH. Whether the local version of the key may be returned without asking another replica, provided that no
   * other job holds its lock. Frequent calls acquire and renew the lease.
   */
  covers(address: Address, keyspace: KeyspaceRow, placement: Placement): boolean {
    if (!allowsLeases(keyspace)) return false;
    const id = leaseId(keyspace.n, address.partition);
    let lease = this.#leases.get(id);
    if (lease === undefined && !this.#leads(placement)) return false;
    const nowUs = this.deps.world.clock.monotonicUs();
    this.#reads++;
    if (nowUs - this.#reviewedUs >= RENEW_MS * 1000) {
      this.#review(nowUs);
      lease = this.#leases.get(id);
    }
    if (lease === undefined && this.#isBusy) this.#want(id, placement, nowUs);
    if (lease === undefined || nowUs >= lease.untilUs || lease.placement !== placement) return false;
    const { unsettled } = lease;
    return (unsettled.size === 0 || !unsettled.has(address.name)) && this.deps.replica.serves(address.partition);
  }

  /** HOT PATH. Whether the next covered read should take a quorum anyway. */
  takesSample(): boolean {
    if (--this.#readsUntilSample > 0) return false;
    this.#readsUntilSample = QUORUM_READ_EVERY;
    return true;
  }

  /** HOT PATH. False if `settle` would do nothing. */
  get isActive(): boolean {
    return this.#leases.size > 0;
  }

  /** HOT PATH. Call once W primaries have this version, so that every later quorum read finds it too. */
  settle(address: Address, object: ObjectBytes): void {
    const unsettled = this.#leaseOf(address)?.unsettled;
    const fingerprint = unsettled?.get(address.name);
    if (fingerprint !== undefined && fingerprint === (versionFingerprint(object) | 0)) unsettled?.delete(address.name);
  }

  settleAll(rows: readonly { readonly address: Address; readonly object: ObjectBytes }[]): void {
    if (this.isActive) for (const { address, object } of rows) this.settle(address, object);
  }

  /** Call if other replicas may have a write under this node's actor that it lacks. They would not recall the lease. */
  giveUp(address: Address): void {
    this.#leases.delete(leaseId(this.deps.keyspaces.ofRow(address).n, address.partition));
  }

  /** Serves `QUERY_KIND.recall`. */
  readonly answerRecall: QueryResponder = (_from, body, respond) => {
    const id = tryDecode(() => decode(U32, body));
    if (id !== undefined && this.#leases.delete(id)) this.#backOff(id);
    respond(id === undefined ? Buffer.alloc(0) : RECALLED);
  };

  #leads(placement: Placement): boolean {
    const { isPrimary, isMoving, n, ownPosition, targets } = placement;
    return isPrimary && !isMoving && n > 1 && this.deps.leaders.leaderOf(placement) === targets[ownPosition];
  }

  #leaseOf(row: Pick<Address, 'partition' | 'db' | 'key'>): Lease | undefined {
    return isElement(row) ? undefined : this.#leases.get(leaseId(this.deps.keyspaces.ofRow(row).n, row.partition));
  }

  #want(id: number, placement: Placement, nowUs: number): void {
    const { leaders, replica, world } = this.deps;
    if (leaders.isStopped || nowUs < (this.#backoffs.get(id)?.untilUs ?? nowUs)) return;
    this.#leases.set(id, new Lease(id, placement));
    if (this.#sweep !== undefined) return;
    replica.onKeyWritten('leases', this.#written);
    this.#sweep = world.timers.every(IDLE_MS, () => this.#dropUnused());
  }

  #backOff(id: number): void {
    const nowUs = this.deps.world.clock.monotonicUs();
    const last = this.#backoffs.get(id);
    const isRepeated = last !== undefined && nowUs < last.untilUs + BACKOFF.resetMs * 1000;
    const ms = isRepeated ? Math.min(2 * last.ms, BACKOFF.msMax) : BACKOFF.firstMs;
    this.#backoffs.set(id, { untilUs: nowUs + ms * 1000, ms });
  }

  readonly #written: KeyWritten = (row, isSameVersion) => {
    const lease = isSameVersion ? undefined : this.#leaseOf(row);
    if (lease?.unsettled.set(row.address.name, row.fingerprint).size === UNSETTLED_KEYS_MAX)
      this.#leases.delete(lease.id);
  };

  /** A new comparison of the replicas settles the versions whose quorum is unknown. */
  #dropUnused(): void {
    const { replica, world } = this.deps;
    const isIdle = world.clock.monotonicUs() - this.#renewedUs > IDLE_MS * 1000;
    for (const lease of this.#leases.values()) if (isIdle || lease.staysUnsettled()) this.#leases.delete(lease.id);
    if (this.#leases.size > 0) return;
    replica.onKeyWritten('leases', undefined);
    this.#sweep?.stop();
    this.#sweep = undefined;
    this.#grantorCount = 0;
  }

  #review(nowUs: number): void {
    const { features, readsPerRenewalMin } = this.deps;
    const readsPerRenewal = (this.#reads * RENEW_MS * 1000) / (nowUs - this.#reviewedUs);
    this.#isBusy = features.has('leases') && readsPerRenewal >= readsPerRenewalMin * Math.max(this.#grantorCount, 2);
    this.#reads = 0;
    this.#reviewedUs = nowUs;
    if (!this.#isBusy) return;
    this.#renewedUs = nowUs;
    const byGrantor = this.#leasesByGrantor();
    this.#grantorCount = byGrantor.size;
    for (const [peer, leases] of byGrantor) if (!this.#asked.has(peer)) void this.#renew(peer, leases, nowUs);
  }

  /** Drops the leases that this node should not hold any more. */
  #leasesByGrantor(): Map<Peer, Lease[]> {
    const byGrantor = new Map<Peer, Lease[]>();
    for (const lease of this.#leases.values()) {
      const { id, placement } = lease;
      const { n, targets } = placement;
      const [keyspaceN, partition] = parseLeaseId(id);
      if (this.deps.routes.placement(partition, keyspaceN) !== placement || !this.#leads(placement))
        this.#leases.delete(id);
      else if (countReachable(targets, 0, n) === n) {
        for (const peer of lease.grantors) byGrantor.get(peer)?.push(lease) ?? byGrantor.set(peer, [lease]);
      }
    }
    return byGrantor;
  }

  async #renew(peer: Peer, leases: readonly Lease[], askedUs: number): Promise<void> {
    const { identity, rootOf } = this.deps;
    const asked: Lease[] = [];
    const extended: number[] = [];
    const wanted: { id: number; root: Buffer }[] = [];
    for (const lease of leases) {
      const { id } = lease;
      const root = lease.wasGrantedBy(peer) ? null : rootOf(...parseLeaseId(id));
      if (root === undefined) continue;
      if (root === null) extended.push(id);
      else wanted.push({ id, root });
      asked.push(lease);
    }
    const incarnation = identity.actorBytes.subarray(0, INCARNATION_BYTES);
    const request = encode(LEASE_REQUEST, { incarnation, rules: this.#rules, extended, wanted });
    this.#asked.add(peer);
    const response = await queryPeer(peer, QUERY_KIND.lease, request);
    this.#asked.delete(peer);
    const refused =
      typeof response === 'string' ? undefined : tryDecode(() => new Set(decode(REFUSED_LEASES, response)));
    if (refused === undefined) return;
    // A lease that was recalled meanwhile is no longer in the map, so its grant has no effect.
    for (const lease of asked) lease.setGrant(peer, refused.has(lease.id) ? undefined : askedUs + LEASE_MS * 1000);
  }
}
