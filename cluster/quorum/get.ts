/**
 * HOT PATH. One get (Dynamo §4.5). Reads the local replica and R - 1 others, returns the merge of their objects, and
 * repairs replicas that differ. The reply waits for that if a later read could otherwise miss its result
 * (`linearizable.ts`). Requests carry the fingerprint of the local version, and a replica that has the same version
 * sends no value. One more replica is read for each that fails or is late. Fallbacks replace unreachable primaries
 * (Dynamo §4.6, sloppy quorum).
 */

import { copyOf } from '../bytes/short-bytes.js';
import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import { countReachable, type Target } from '../placement/target.js';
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
import { mayMissOtherWrites } from './changed-quorums.js';
import { rejectsCounter } from './counter-overflow.js';
import type { ReadDependencies } from './dependencies.js';
import { localReplicaCounts, mayBeReaped, primaryCoveredLocally } from './fallbacks.js';
import type { Hedgeable } from './hedge.js';
import { holdersWanted, readersWanted } from './linearizable.js';
import { nextPrimary, primaryToProbe } from './replica-choice.js';
import { QUORUM_FAILED, QUORUM_MET, Tally } from './tally.js';
import { WriteBack } from './write-back.js';

/**
 * Receives the result of a get. `object` is undefined if no replica holds the key. Its buffer may have trailing bytes.
 */
export type ReadDone<T> = (state: T, failure: Failure | undefined, object: ObjectBytes | undefined) => void;

/**
 * Fast path for a get that needs only the local replica. Returns null if the key is missing, and undefined if a
 * `GetOperation` is needed. It never waits, so the latency is recorded as 0.
 */
export function readLocally(
  node: ReadDependencies,
  address: Address,
  keyspace: KeyspaceRow,
  placement: Placement,
): ObjectBytes | null | undefined {
  const { counters, getLatency, leaders, replica } = node;
  if (!placement.isPrimary || readersWanted(keyspace, placement) > 1 || holdersWanted(keyspace, placement) > 1)
    return undefined;
  if (!leaders.areAllCaughtUp || !replica.serves(address.partition) || node.quorumChanges.affect(address))
    return undefined;
  const object = replica.peek(address);
  if (object === undefined) return undefined;
  counters.coordinated_gets++;
  counters.recordVersions(object === null ? 0 : siblingCount(object));
  getLatency.record(0);
  return object;
}

export class GetOperation<T> implements GetHandler, LoadWaiter, Hedgeable {
  readonly #startedUs: number;
  readonly #r: number;
  readonly #readersWanted: number;
  readonly #holdersWanted: number;
  readonly #tally: Tally;
  #merged: ObjectBytes | null = null;
  #fingerprint = 0;
  /**
   * Bit masks by position in the preference list: replicas that were queried, that responded or failed, and that match
   * the local version.
   */
  #queriedMask = 0;
  #endedMask = 0;
  #sameMask = 0;
  /** Fallbacks with a lower index were sent a request, or are unreachable. */
  #nextFallback: number;
  /**
   * The versions of primaries that differed from the local version, by position in the preference list. Allocated
   * lazily.
   */
  #different: (ObjectBytes | null | undefined)[] | undefined;
  /** The targets beyond the primaries that have responded. Allocated lazily. */
  #otherResponders: Target[] | undefined;
  #writtenBack: { readonly peers: readonly Peer[]; readonly result: ObjectBytes } | undefined;
  #localFailure: Failure | undefined;
  /** The version that this get last read from, or merged into, the local replica. */
  #localVersion: ObjectBytes | null = null;
  #sending = false;
  #hasLateReplica = false;
  #hasRefusingPrimary = false;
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
    this.#readersWanted = readersWanted(keyspace, placement);
    this.#holdersWanted = holdersWanted(keyspace, placement);
    this.#tally = new Tally(keyspace.sloppy);
    this.#nextFallback = placement.n;
    this.#startedUs = node.world.clock.monotonicUs();
  }

  get isDecided(): boolean {
    return this.#finished;
  }

  start(): void {
    this.node.counters.coordinated_gets++;
    const { replica } = this.node;
    const object = replica.peek(this.address);
    // Skip loading the local replica if it would not count towards R.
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
    if (this.#finished || (this.#endedMask & bitOf(this.#positionOf(peer))) !== 0) return;
    this.#hasLateReplica = true;
    // Fallbacks only replace primaries, so read at most N nodes in total.
    if (this.#tally.attainable < this.placement.n && this.#queryNext(this.node.world.clock.monotonicUs()))
      this.node.counters.hedged_reads++;
    this.#advance();
  }

  getReplied(peer: Peer, same: boolean, object: Buffer | undefined): void {
    if (object !== undefined && rejectsCounter(this.node, highestCounter(object), peer.id)) {
      this.failed(peer);
      return;
    }
    const position = this.#positionOf(peer);
    this.#endedMask |= bitOf(position);
    this.#tally.count();
    if (position >= this.placement.n) this.#mergeFallback(position, object);
    else if (same) this.#sameMask |= 1 << position;
    else this.#mergeDifferent(position, object);
    this.#advance();
  }

  failed(peer: Peer, reason?: string): void {
    const position = this.#positionOf(peer);
    this.#endedMask |= bitOf(position);
    this.#hasRefusingPrimary ||= reason === 'refused' && position < this.placement.n;
    this.#tally.discard();
    // A request can fail synchronously inside the send loop. That loop then tries the next replica.
    if (this.#sending) return;
    if (!this.#finished) this.#queryUntilQuorum(this.node.world.clock.monotonicUs());
    this.#advance();
  }

  #readOthers(local: ObjectBytes | null, nowUs: number): void {
    if (this.#isLocalReadable() && localReplicaCounts(this.placement)) {
      this.#tally.expect(1);
      this.#tally.count();
    }
    this.#merged = local;
    this.#localVersion = local;
    if (this.#tally.successes < this.#responsesWanted) {
      this.#fingerprint = local === null ? 0 : this.node.replica.fingerprint(this.address, local);
      this.#queryUntilQuorum(nowUs);
      this.#probeSlowReplica(nowUs);
    }
    this.#advance();
  }

  /**
   * A replica that has lost its data lacks writes that it has acknowledged, and serves no reads until it has received
   * them.
   */
  #isLocalReadable(): boolean {
    return this.#localFailure === undefined && this.node.replica.serves(this.address.partition);
  }

  /** Whether an acknowledged write may be on none of the nodes that have responded. */
  #mayMissWrites(): boolean {
    const { leaders } = this.node;
    const { r, sloppy, w, n: nodes } = this.keyspace;
    const { isPrimary } = this.placement;
    // Without fallbacks, any R replicas include one of the W. With R + W <= N, stale reads are allowed.
    if (!sloppy || r + w <= nodes || (isPrimary && leaders.areAllCaughtUp)) return false;
    const responders = this.#responders(this.#isLocalReadable() && localReplicaCounts(this.placement));
    return leaders.mayMissWrites(this.placement, w, responders);
  }

  /** A fallback has no writes for a primary that is up, so its lack of the key proves nothing. */
  #isOnlyCopyUnreadable(): boolean {
    const { isPrimary, n } = this.placement;
    if (n > 1 || this.#merged !== null) return false;
    return isPrimary ? this.#localFailure !== undefined : this.#hasRefusingPrimary;
  }

  /** Like `#mayMissWrites`, for a write under another N or W, which any node may have. */
  #mayMissOtherWrites(): boolean {
    const { address, node, placement } = this;
    if (!node.quorumChanges.affect(address)) return false;
    const responders = this.#responders(this.#isLocalReadable());
    return node.quorumChanges.ofRow(address).some((change) => mayMissOtherWrites(node, placement, change, responders));
  }

  #responders(includesLocal: boolean): Target[] {
    const { n, ownPosition, targets } = this.placement;
    return targets.filter((target, position) => {
      if (position === ownPosition) return includesLocal;
      return position < n ? this.#hasResponded(position) : this.#otherResponders?.includes(target);
    });
  }

  #queryUntilQuorum(nowUs: number): void {
    let sent = true;
    while (sent && this.#tally.attainable < this.#responsesWanted)
      sent = this.#queryNext(nowUs, this.keyspace.sloppy && this.#tally.attainable < this.#r);
  }

  /** To learn that a replica has the result is cheaper than to send it, unless the replica is late. */
  get #responsesWanted(): number {
    return this.#hasLateReplica ? this.#readersWanted : Math.max(this.#readersWanted, this.#holdersWanted);
  }

  /** Reads one more reachable replica, the one expected to respond first. Returns whether there was one. */
  #queryNext(nowUs: number, mayBeFallback = this.keyspace.sloppy): boolean {
    let position = nextPrimary(this.placement, this.#queriedMask, nowUs);
    if (position < 0 && mayBeFallback) position = this.#takeNextFallback();
    const peer = this.placement.targets[position]?.peer;
    if (peer === undefined) return false;
    this.#query(position, peer);
    this.node.hedges.add(this, peer, nowUs);
    return true;
  }

  #query(position: number, peer: Peer): void {
    this.#queriedMask |= bitOf(position);
    this.#tally.expect(1);
    this.#sending = true;
    peer.get(this, this.address, this.#fingerprint);
    this.#sending = false;
  }

  /** Occasionally a get also probes a replica that is usually skipped as slow, without waiting for it. */
  #probeSlowReplica(nowUs: number): void {
    const position = primaryToProbe(this.placement, this.#queriedMask, nowUs);
    const peer = this.placement.targets[position]?.peer;
    if (peer !== undefined) this.#query(position, peer);
  }

  #takeNextFallback(): number {
    const { targets } = this.placement;
    while (this.#nextFallback < targets.length) {
      const position = this.#nextFallback++;
      if (targets[position]?.peer?.reachable() === true) return position;
    }
    return -1;
  }

  #positionOf(peer: Peer): number {
    const { targets } = this.placement;
    let position = 0;
    while (targets[position]?.peer !== peer) position++;
    return position;
  }

  #mergeDifferent(position: number, object: Buffer | undefined): void {
    const theirs = object === undefined ? null : Buffer.from(object);
    this.#different ??= [];
    this.#different[position] = theirs;
    if (theirs !== null) this.#merged = this.#merged === null ? theirs : joinBytes(this.#merged, theirs);
  }

  /**
   * Merges a fallback's object into the result, so that read repair sends it to the primaries. Fallbacks are not
   * repaired.
   */
  #mergeFallback(position: number, object: Buffer | undefined): void {
    this.#otherResponders ??= [];
    this.#otherResponders.push(this.placement.targets[position]);
    if (object === undefined || mayBeReaped(this.node, object)) return;
    this.#merged = this.#merged === null ? Buffer.from(object) : joinBytes(this.#merged, Buffer.from(object));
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
    if (verdict !== QUORUM_MET || (tally.successes < this.#responsesWanted && tally.outstanding > 0)) return;
    if (this.#isOnlyCopyUnreadable())
      this.#finish(this.#localFailure ?? { code: 'ReadQuorumNotMet', answered: 0, needed: this.#r });
    else if (!this.#mayMissWrites() && !this.#mayMissOtherWrites()) this.#finish(undefined);
    else if (tally.outstanding === 0 && !this.#queryNext(this.node.world.clock.monotonicUs(), true)) {
      const { n, targets } = this.placement;
      const needed = Math.max(targets.length - Math.min(this.keyspace.w, n), tally.successes) + 1;
      this.#finish({ code: 'ReadQuorumNotMet', answered: tally.successes, needed });
    }
  }

  #finish(failure: Failure | undefined): void {
    this.#finished = true;
    const { counters } = this.node;
    if (failure?.code === 'ReadQuorumNotMet') counters.read_quorum_failures++;
    if (failure === undefined) {
      this.#merged = this.#unflushed(this.#merged);
      counters.recordVersions(this.#merged === null ? 0 : siblingCount(this.#merged));
      // Repair the local replica before replying, because the client's next SET must supersede what it read.
      this.#repairLocally();
    }
    const result = failure === undefined ? (this.#merged ?? undefined) : undefined;
    const isAgreed = this.#different === undefined && this.#tally.successes >= this.#holdersWanted;
    if (result === undefined || (isAgreed && !this.#isOverwritten(result))) this.#reply(failure, result);
    else this.#writeBack(result);
  }

  /** Whether a later write has replaced the local version in place, after other replicas were compared with it. */
  #isOverwritten(result: ObjectBytes): boolean {
    return this.#sameMask !== 0 && versionFingerprint(result) !== this.#fingerprint;
  }

  #reply(failure: Failure | undefined, result: ObjectBytes | undefined): void {
    const { getLatency, leaseGrants, world } = this.node;
    if (result !== undefined && leaseGrants.isRecalling(this.address.partition)) {
      this.#replyAfterRecall(copyOf(result, 0, objectLength(result)));
      return;
    }
    getLatency.record(world.clock.monotonicUs() - this.#startedUs);
    this.done(this.state, failure, result);
  }

  #replyAfterRecall(result: ObjectBytes): void {
    this.node.leaseGrants.afterRecalls([this.address], () =>
      this.#reply(undefined, this.#unflushed(result) ?? undefined),
    );
  }

  /**
   * Replies once enough replicas have the result. It goes to those that lack it and, if they are too few, to the
   * others.
   */
  #writeBack(result: ObjectBytes): void {
    const { isOwn, targets, written } = this.placement;
    const lacking: Peer[] = [];
    const unknown: Peer[] = [];
    let missing = this.#holdersWanted - Number(isOwn);
    for (const [position, { peer }] of targets.slice(0, written).entries()) {
      if (peer === undefined) continue;
      if (!this.#hasResponded(position)) unknown.push(peer);
      else if (this.#lacks(position, result, this.#different?.[position])) lacking.push(peer);
      else missing--;
    }
    // Reads are not linearizable while a replica is down, so a wait would gain nothing.
    if (missing <= 0 || countReachable(targets, 0, written) < written) {
      this.#reply(undefined, result);
      return;
    }
    const peers = missing > lacking.length ? [...lacking, ...unknown] : lacking;
    // The result may still be the local record, which a write can overwrite during the wait.
    const kept = copyOf(result, 0, objectLength(result));
    this.#writtenBack = { peers, result };
    this.node.counters.read_repairs += lacking.length;
    const writeBack = new WriteBack(peers.length, missing, () => this.#reply(undefined, kept));
    for (const peer of peers) peer.put(writeBack, this.address, this.#repairDurability(), kept, kept.length);
  }

  #hasResponded(position: number): boolean {
    return (this.#sameMask & bitOf(position)) !== 0 || this.#different?.[position] !== undefined;
  }

  /** Merges the result into the local replica, if that lacks any of it. */
  #repairLocally(): void {
    const { counters, replica } = this.node;
    const merged = this.#merged;
    if (merged === null || merged === this.#localVersion) return;
    this.#localVersion = merged;
    counters.read_repairs++;
    const object = merged.subarray(0, objectLength(merged));
    if (!this.placement.isPrimary) {
      // This node is a fallback and will keep the object, so it needs a hint.
      const primary = primaryCoveredLocally(this.placement, false);
      if (primary !== undefined) this.node.hints.note(primary, this.address);
    }
    replica.merge(this.address, object, this.#repairDurability(), IGNORE_RESULT);
  }

  /** Read repair: sends the merged object to every primary that returned a different version (Dynamo §5). */
  #repair(different: readonly (ObjectBytes | null | undefined)[]): void {
    this.#different = undefined;
    this.#merged = this.#unflushed(this.#merged);
    this.#repairLocally();
    const merged = this.#merged;
    if (merged === null) return;
    const { counters } = this.node;
    const durability = this.#repairDurability();
    const length = objectLength(merged);
    const { n, targets } = this.placement;
    for (let position = 0; position < n; position++) {
      const peer = targets[position]?.peer;
      if (peer === undefined || !this.#lacks(position, merged, different[position])) continue;
      if (this.#writtenBack?.result === merged && this.#writtenBack.peers.includes(peer)) continue;
      counters.read_repairs++;
      peer.put(IGNORE_RESULT, this.address, durability, merged, length);
    }
  }

  /** Whether the replica at `position` returned a version other than `merged`. */
  #lacks(position: number, merged: ObjectBytes, answered: ObjectBytes | null | undefined): boolean {
    // The local replica may have changed since the requests were sent. The fingerprint is that of its earlier version.
    if ((this.#sameMask & (1 << position)) !== 0) return versionFingerprint(merged) !== this.#fingerprint;
    return answered === null || (answered !== undefined && !sameObject(answered, merged));
  }

  /**
   * Removes flushed siblings. They may have been read before this node learned of the flush, or from a node that does
   * not know of it yet, and must neither be returned nor used for repair.
   */
  #unflushed(object: ObjectBytes | null): ObjectBytes | null {
    return object === null ? null : (this.node.replica.survivorsOf(this.address.db, object) ?? null);
  }

  #repairDurability(): Durability {
    return this.keyspace.durability === 'buffer' ? BUFFER : LOG;
  }
}

/**
 * Returns the mask bit for a position in the preference list, or 0 from position 31 on, where there are only fallbacks.
 */
function bitOf(position: number): number {
  return position < 31 ? 1 << position : 0;
}
