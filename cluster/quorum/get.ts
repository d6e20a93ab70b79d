/**
 * HOT PATH. One get (Dynamo §4.5). Reads the local replica and R - 1 others, returns the merge of their objects, and repairs replicas that
 * differ after the reply. Requests carry the fingerprint of the local version, and a replica that has the same version sends no value.
 * One more replica is read for each that fails or is late. Fallbacks replace unreachable primaries (Dynamo §4.6, sloppy quorum).
 */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { BUFFER, type Durability, LOG, type LoadWaiter } from '../storage/replica/replica.js';
import type { ObjectBytes } from '../versioning/codec.js';
import {
  highestCounter,
  joinBytes,
  objectLength,
  sameObject,
  siblingCount,
  versionFingerprint,
} from '../versioning/encoded.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { GetHandler, Peer } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';
import { localReplicaCounts, mayBeReaped, primaryCoveredLocally } from './fallbacks.js';
import type { Hedgeable } from './hedge.js';
import { refusesTime } from './impossible-time.js';
import { nextPrimary, primaryToTry } from './replica-choice.js';
import { QUORUM_FAILED, QUORUM_MET, Tally } from './tally.js';

/** The result of a get. `object` is undefined if no replica holds the key. Bytes may follow it. */
export type ReadDone<T> = (state: T, failure: Failure | undefined, object: ObjectBytes | undefined) => void;

/**
 * The result of a get if the local replica is enough and has the key in memory (null: it holds nothing of it). Undefined:
 * a `GetOperation` is needed. This takes less than a microsecond, and is recorded as such.
 */
export function readAlone(node: ReadDependencies, address: Address): ObjectBytes | null | undefined {
  const { counters, getLatency, replica } = node;
  if (!replica.serves(address.partition)) return undefined;
  const object = replica.peek(address);
  if (object === undefined) return undefined;
  counters.coordinated_gets++;
  counters.sawVersions(object === null ? 0 : siblingCount(object));
  getLatency.record(0);
  return object;
}

export class GetOperation<T> implements GetHandler, LoadWaiter, Hedgeable {
  readonly #startedUs: number;
  readonly #r: number;
  readonly #tally: Tally;
  #best: ObjectBytes | null = null;
  #fingerprint = 0;
  /** Bit i of each: the primary at index i was sent a request; has responded or failed; has the local version. */
  #askedMask = 0;
  #endedMask = 0;
  #sameMask = 0;
  /** Fallbacks with a lower index were sent a request, or are unreachable. */
  #nextFallback: number;
  /** By index: a primary's version if it differed from ours. Most gets never need it. */
  #different: (ObjectBytes | null | undefined)[] | undefined;
  #localFailure: Failure | undefined;
  /** What the local replica holds of the result, as far as this get knows. */
  #held: ObjectBytes | null = null;
  #asking = false;
  #finished = false;

  constructor(
    private readonly node: ReadDependencies,
    private readonly address: Address,
    private readonly state: T,
    private readonly done: ReadDone<T>,
    private readonly keyspace = node.keyspaces.ofRow(address),
    private readonly placement = node.routes.placement(address.partition, keyspace.n),
  ) {
    this.#r = Math.min(keyspace.r, placement.n);
    this.#tally = new Tally(keyspace.sloppy);
    this.#nextFallback = placement.n;
    this.#startedUs = node.world.clock.monotonicUs();
  }

  start(): void {
    this.node.counters.coordinated_gets++;
    const { replica } = this.node;
    const object = replica.peek(this.address);
    // The get does not wait to load a local replica that would not count.
    if (object === undefined && replica.serves(this.address.partition)) replica.load(this.address, this);
    else this.#readOthers(object ?? null, this.#startedUs);
  }

  loaded(failure: Failure | undefined, object: ObjectBytes | undefined): void {
    const { replica, world } = this.node;
    if (failure?.code === 'Overloaded') {
      this.#finish(failure);
      return;
    }
    this.#localFailure = failure;
    const local = replica.peek(this.address) ?? object ?? null;
    this.#readOthers(local, world.clock.monotonicUs());
  }

  late(peer: Peer): void {
    if (this.#finished || (this.#endedMask & bitOf(this.#placeOf(peer))) !== 0) return;
    // Fallbacks only replace primaries: N nodes in all.
    if (this.#tally.attainable >= this.placement.n) return;
    if (this.#askNext(this.node.world.clock.monotonicUs())) this.node.counters.hedged_reads++;
    this.#advance();
  }

  getReplied(peer: Peer, same: boolean, object: Buffer | undefined): void {
    if (object !== undefined && refusesTime(this.node, highestCounter(object), peer.id)) {
      this.failed(peer);
      return;
    }
    const place = this.#placeOf(peer);
    this.#endedMask |= bitOf(place);
    this.#tally.count();
    if (place >= this.placement.n) this.#takeFallback(object);
    else if (same) this.#sameMask |= 1 << place;
    else this.#takeDifferent(place, object);
    this.#advance();
  }

  failed(peer: Peer): void {
    this.#endedMask |= bitOf(this.#placeOf(peer));
    this.#tally.discard();
    // A request can fail within the loop that sends them, which then continues by itself.
    if (this.#asking) return;
    if (!this.#finished) this.#askUntilEnough(this.node.world.clock.monotonicUs());
    this.#advance();
  }

  #readOthers(local: ObjectBytes | null, nowUs: number): void {
    if (this.#isLocalReadable() && localReplicaCounts(this.placement)) {
      this.#tally.expect(1);
      this.#tally.count();
    }
    this.#best = local;
    this.#held = local;
    if (this.#tally.successes < this.#r) {
      this.#fingerprint = local === null ? 0 : this.node.replica.fingerprint(this.address, local);
      this.#askUntilEnough(nowUs);
      this.#tryAgain(nowUs);
    }
    this.#advance();
  }

  /** A replica that has lost its data lacks writes that it has acknowledged, and serves no reads until it has received them. */
  #isLocalReadable(): boolean {
    return this.#localFailure === undefined && this.node.replica.serves(this.address.partition);
  }

  /** How many responses are needed if no primary that has responded is caught up. Otherwise 0. */
  #readersNeeded(): number {
    const { leads } = this.node;
    const { r, sloppy, w, n: nodes } = this.keyspace;
    const { isPrimary, n, ownPlace, targets } = this.placement;
    // Without fallbacks, any R replicas include one of the W. With R + W <= N, stale reads are allowed.
    if (!sloppy || r + w <= nodes || (isPrimary && leads.areAllWhole)) return 0;
    const primaries = targets.filter((_target, place) => {
      if (place >= n) return false;
      if (place === ownPlace) return this.#isLocalReadable();
      return (this.#sameMask & bitOf(place)) !== 0 || this.#different?.[place] !== undefined;
    });
    return leads.readersOf(primaries, Math.min(w, n));
  }

  #askUntilEnough(nowUs: number): void {
    let asked = true;
    while (asked && this.#tally.attainable < this.#r) asked = this.#askNext(nowUs);
  }

  /** Reads one more reachable replica, the one expected to respond first. Returns whether there was one. */
  #askNext(nowUs: number): boolean {
    let place = nextPrimary(this.placement, this.#askedMask, nowUs);
    if (place < 0) place = this.#nextFallbackToAsk();
    const peer = this.placement.targets[place]?.peer;
    if (peer === undefined) return false;
    this.#ask(place, peer);
    this.node.hedges.add(this, peer, nowUs);
    return true;
  }

  #ask(place: number, peer: Peer): void {
    this.#askedMask |= bitOf(place);
    this.#tally.expect(1);
    this.#asking = true;
    peer.get(this, this.address, this.#fingerprint);
    this.#asking = false;
  }

  /** Occasionally a get also probes a replica that is usually skipped as slow, without waiting for it. */
  #tryAgain(nowUs: number): void {
    const place = primaryToTry(this.placement, this.#askedMask, nowUs);
    const peer = this.placement.targets[place]?.peer;
    if (peer !== undefined) this.#ask(place, peer);
  }

  #nextFallbackToAsk(): number {
    if (!this.keyspace.sloppy) return -1;
    const { targets } = this.placement;
    while (this.#nextFallback < targets.length) {
      const place = this.#nextFallback++;
      if (targets[place]?.peer?.reachable() === true) return place;
    }
    return -1;
  }

  #placeOf(peer: Peer): number {
    const { targets } = this.placement;
    let place = 0;
    while (targets[place]?.peer !== peer) place++;
    return place;
  }

  #takeDifferent(place: number, object: Buffer | undefined): void {
    const theirs = object === undefined ? null : Buffer.from(object);
    this.#different ??= [];
    this.#different[place] = theirs;
    if (theirs !== null) this.#best = this.#best === null ? theirs : joinBytes(this.#best, theirs);
  }

  /** What a fallback holds is given to the primaries. The fallback itself is not repaired. */
  #takeFallback(object: Buffer | undefined): void {
    if (object === undefined || mayBeReaped(this.node, object)) return;
    this.#best = this.#best === null ? Buffer.from(object) : joinBytes(this.#best, Buffer.from(object));
    this.#different ??= [];
  }

  #advance(): void {
    if (!this.#finished) this.#decide();
    if (this.#tally.outstanding === 0 && this.#different !== undefined) this.#repair(this.#different);
  }

  #decide(): void {
    const tally = this.#tally;
    const verdict = tally.verdict(this.#r);
    if (verdict === QUORUM_FAILED) {
      this.#finish(this.#localFailure ?? { code: 'ReadQuorumNotMet', answered: tally.successes, needed: this.#r });
    }
    if (verdict !== QUORUM_MET) return;
    const needed = this.#readersNeeded();
    if (tally.verdict(needed) === QUORUM_MET) this.#finish(undefined);
    else if (tally.outstanding === 0 && !this.#askNext(this.node.world.clock.monotonicUs())) {
      this.#finish({ code: 'ReadQuorumNotMet', answered: tally.successes, needed });
    }
  }

  #finish(failure: Failure | undefined): void {
    this.#finished = true;
    const { counters, getLatency, world } = this.node;
    if (failure?.code === 'ReadQuorumNotMet') counters.read_quorum_failures++;
    if (failure === undefined) {
      this.#best = this.#unflushed(this.#best);
      counters.sawVersions(this.#best === null ? 0 : siblingCount(this.#best));
      // Before the client gets the answer, because its next SET must replace what was read.
      this.#holdBest();
    }
    getLatency.record(world.clock.monotonicUs() - this.#startedUs);
    this.done(this.state, failure, failure === undefined ? (this.#best ?? undefined) : undefined);
  }

  /** Merges the result into the local replica, if that lacks any of it. */
  #holdBest(): void {
    const { counters, replica } = this.node;
    const best = this.#best;
    if (best === null || best === this.#held) return;
    this.#held = best;
    counters.read_repairs++;
    const object = best.subarray(0, objectLength(best));
    const { isPrimary, targets, n } = this.placement;
    if (!isPrimary) {
      // The replica keeps the object beyond this tick.
      const primary = primaryCoveredLocally(targets, n);
      if (primary !== undefined) this.node.hints.note(primary, this.address);
    }
    replica.merge(this.address, object, this.#repairDurability(), IGNORE_RESULT);
  }

  /** Sends the join to every replica that returned something else (Dynamo §5). */
  #repair(different: readonly (ObjectBytes | null | undefined)[]): void {
    this.#different = undefined;
    this.#best = this.#unflushed(this.#best);
    this.#holdBest();
    const best = this.#best;
    if (best === null) return;
    const { counters } = this.node;
    const durability = this.#repairDurability();
    const length = objectLength(best);
    const { n, targets } = this.placement;
    for (let place = 0; place < n; place++) {
      if (!this.#lacks(place, best, different[place])) continue;
      counters.read_repairs++;
      targets[place]?.peer?.put(IGNORE_RESULT, this.address, durability, best, length);
    }
  }

  /** Whether the node at that index has returned something other than `best`. */
  #lacks(place: number, best: ObjectBytes, answered: ObjectBytes | null | undefined): boolean {
    // The local replica may have changed since the requests were sent. The fingerprint is that of its earlier version.
    if ((this.#sameMask & (1 << place)) !== 0) return versionFingerprint(best) !== this.#fingerprint;
    return answered === null || (answered !== undefined && !sameObject(answered, best));
  }

  /**
   * Removes flushed siblings. They may have been read before this node learned of the flush, or from a node that does not know
   * of it yet, and must neither be returned nor used for repair.
   */
  #unflushed(object: ObjectBytes | null): ObjectBytes | null {
    return object === null ? null : (this.node.replica.survivorsOf(this.address.db, object) ?? null);
  }

  #repairDurability(): Durability {
    return this.keyspace.durability === 'buffer' ? BUFFER : LOG;
  }
}

/** The bit for an index in the masks. None for higher indexes, which only fallbacks have. */
function bitOf(place: number): number {
  return place < 31 ? 1 << place : 0;
}
