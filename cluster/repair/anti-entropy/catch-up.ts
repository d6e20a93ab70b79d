/**
 * Catch-up after downtime. A node is caught up once it has received the hints of, and run anti-entropy with, enough
 * peers (`sync-coverage.ts`). Reads do not wait for W = 1, but its copies are complete only after a sync with all their
 * other holders.
 *
 * A node that has rejected writes needs the same sync before its copies are complete, but keeps leading and serving.
 * So does a node after a change of the quorums, whose *fill* is a sync with every peer.
 */

import { Pause } from '../../background/pause.js';
import type { BackgroundTask } from '../../background/task.js';
import type { QuorumChanges } from '../../placement/keyspaces/quorum-changes.js';
import type { Log } from '../../ports/log.js';
import { StoreError } from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { encodeOwedTo, HINT_COUNT_QUERY } from '../../quorum/eligibility/eligibility-message.js';
import type { LeaderSelection } from '../../quorum/eligibility/leader-selection.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { CATCH_UP_RETRY_MS, FILL_RETRY_MS, RECORD_CHECK_MS, RESYNC_WAIT_MS_MAX, RESYNC_WAIT_MS_MIN } from './limits.js';
import type { SyncCoverage, Synced } from './sync-coverage.js';

interface CatchUpDependencies {
  readonly selfId: NodeId;
  readonly timers: Timers;
  readonly log: Log;
  readonly leaders: LeaderSelection;
  readonly others: { values(): Iterable<Peer> };
  readonly coverage: Pick<
    SyncCoverage,
    'dueRecord' | 'fellowReplicas' | 'isEnough' | 'keep' | 'needsAllPeers' | 'needsFallbacks' | 'stablePlacements'
  >;
  readonly changes: QuorumChanges;
  /** Updates `changes` from the peer. Resolves to whether it has responded. */
  readonly compareKeyspaces: (peer: Peer) => Promise<boolean>;
  /** Whether this node has a strict write under another N that may be acknowledged, but in no replica yet. */
  readonly hasFormerWrites: () => boolean;
  /** Makes the replica's rows durable. Rejects with `StoreError`. */
  readonly flush: () => Promise<void>;
  /** Resolves to whether this node has compared its membership and ownership with a peer's. */
  readonly gossip: (peer: Peer) => Promise<boolean>;
  /**
   * Compares all rows that this node and another one share, and repairs what differs. Resolves to whether they are the
   * same now.
   */
  readonly compare: (peer: Peer) => Promise<boolean>;
}

export class CatchUp implements BackgroundTask {
  readonly #pause: Pause;
  #running: Promise<void> | undefined;
  #recording: Promise<void> | undefined;
  #filling: Promise<void> | undefined;
  #isStopped = false;
  /** The peers that were not synced yet when this node last counted as caught up. Empty without `needsAllPeers`. */
  #unsynced = new Set<NodeId>();
  #missedWrites = 0;
  #resyncing: Promise<void> | undefined;
  /** Whether a missed write may be on a single node, so that the current resync must cover all of them. */
  #isInDoubt = false;

  constructor(private readonly deps: CatchUpDependencies) {
    this.#pause = new Pause(deps.timers);
  }

  /** Whether this node, although caught up, may lack writes that only this peer has acknowledged. */
  awaits(id: NodeId): boolean {
    return this.#unsynced.has(id);
  }

  /** Whether a sync with these peers would let this node catch up. */
  canFinishWith(peers: readonly Peer[]): boolean {
    const { coverage, leaders } = this.deps;
    return coverage.isEnough(new Map(peers.map(({ id }) => [id, leaders.isNodeCaughtUp({ id })])));
  }

  /** Whether this node has rejected writes, and has not recovered them yet. */
  get lacksRejectedWrites(): boolean {
    return this.#resyncing !== undefined;
  }

  /** Whether a fill is in progress, which any node would interrupt by stopping. */
  get isFilling(): boolean {
    const { changes, others } = this.deps;
    if (changes.unfilled.length === 0 || changes.hasOtherWriters) return false;
    return [...others.values()].every((peer) => peer.reachable());
  }

  /**
   * Call when the local replica rejects a write, or lacks one of its own that `isInDoubt`. Hints do not cover it,
   * because the node is reachable. Resolves once it is recovered.
   */
  missedWrite(isInDoubt = false): Promise<void> | undefined {
    this.#isInDoubt ||= isInDoubt;
    this.#missedWrites++;
    if (!this.#isStopped) this.#resyncing ??= this.#resync();
    return this.#resyncing;
  }

  start(): void {
    this.deps.leaders.onEligible(() => this.#begin());
    this.#begin();
    this.#recording = this.#keepRecord();
    this.deps.changes.onChange(() => this.#beginFill());
    this.#beginFill();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pause.stop();
    await Promise.all([this.#running, this.#resyncing, this.#recording, this.#filling]);
  }

  #begin(): void {
    if (this.#isStopped) return;
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  async #run(): Promise<void> {
    const { leaders } = this.deps;
    let caughtUp: number | undefined;
    // This node may be revoked meanwhile. Each new eligibility epoch needs a new catch-up.
    while (leaders.epoch !== caughtUp && !this.#isStopped) {
      const since = leaders.epoch;
      if (!(await this.#syncWithEnough(since))) continue;
      leaders.markCaughtUp(since);
      caughtUp = since;
      await this.#syncWithRest(since);
    }
  }

  /** After a change of the rule or the membership, syncs with all peers once, so that a later catch-up needs fewer. */
  async #keepRecord(): Promise<void> {
    const { coverage, leaders, others } = this.deps;
    for (let waitMs = RECORD_CHECK_MS; await this.#pause.sleep(waitMs);) {
      const peers = [...others.values()];
      const record = leaders.isCaughtUp && peers.every((peer) => peer.reachable()) ? coverage.dueRecord() : undefined;
      if (record === undefined) continue;
      let isKept = true;
      for (const peer of peers) isKept &&= !this.#isStopped && (await this.#syncWith(peer));
      try {
        if (isKept) await coverage.keep(record);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        isKept = false;
      }
      waitMs = isKept ? RECORD_CHECK_MS : Math.min(2 * waitMs, RESYNC_WAIT_MS_MAX);
    }
  }

  #beginFill(): void {
    if (this.deps.changes.isActive && !this.#isStopped) this.#filling ??= this.#fill();
  }

  /** Runs until this node and all peers are filled. */
  async #fill(): Promise<void> {
    const { changes, compareKeyspaces, log, others } = this.deps;
    log.info({}, 'the quorums of some keys have changed: reads consult more nodes until all replicas are filled');
    while ((await this.#pause.sleep(FILL_RETRY_MS)) && changes.isActive) {
      const peers = [...others.values()];
      changes.retain((id) => peers.some((peer) => peer.id === id && peer.reachable()));
      if (changes.hasOtherWriters) continue;
      const responded = await Promise.all(peers.map((peer) => peer.reachable() && compareKeyspaces(peer)));
      if (responded.includes(false) || changes.hasOtherWriters || changes.unfilled.length === 0) continue;
      const { version } = changes;
      if (!(await this.#fetchAll(peers)) || changes.version !== version) continue;
      changes.markFilled();
      log.info({}, 'this node has all writes from before the change of the quorums');
    }
    this.#filling = undefined;
  }

  /** Returns whether every row that a peer had of this node's partitions is now durable here. */
  async #fetchAll(peers: readonly Peer[]): Promise<boolean> {
    const { coverage, flush, hasFormerWrites, selfId } = this.deps;
    // Receivers are not compared, and a retiring holder's rows may become orphans at any time.
    const before = coverage.stablePlacements();
    if (before === undefined || hasFormerWrites()) return false;
    // Hints and orphans come first, so that the comparisons pass them on to the other primaries.
    if ((await Promise.all(peers.map((holder) => mayHoldHints(holder, selfId)))).includes(true)) return false;
    for (const peer of peers) if (this.#isStopped || !(await this.#syncWith(peer))) return false;
    try {
      await flush();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      return false;
    }
    const after = coverage.stablePlacements();
    return after?.length === before.length && after.every((placement, at) => placement === before[at]);
  }

  /** Returns false if a new epoch has started or the node is stopping. */
  async #syncWithEnough(since: number): Promise<boolean> {
    const { coverage, leaders, others } = this.deps;
    const synced = new Map<NodeId, boolean>();
    while (leaders.epoch === since) {
      for (const peer of others.values()) {
        if (this.#isDue(synced, peer)) await this.#addTo(synced, peer);
        if (this.#isStopped || leaders.epoch !== since) return false;
      }
      if (await this.#isEnough(synced)) {
        if (coverage.needsAllPeers)
          this.#unsynced = new Set([...others.values()].flatMap(({ id }) => (synced.has(id) ? [] : id)));
        return true;
      }
      if (!(await this.#pause.sleep(CATCH_UP_RETRY_MS))) return false;
    }
    return false;
  }

  /** Returns early if a new epoch has started or the node is stopping. */
  async #syncWithRest(since: number): Promise<void> {
    const { leaders, others } = this.deps;
    while (this.#unsynced.size > 0 && (await this.#pause.sleep(CATCH_UP_RETRY_MS))) {
      const peers = new Map([...others.values()].map((peer) => [peer.id, peer]));
      for (const id of this.#unsynced) {
        if (this.#isStopped || leaders.epoch !== since) return;
        const peer = peers.get(id);
        if (peer === undefined || (peer.reachable() && (await this.#syncWith(peer)))) this.#unsynced.delete(id);
      }
    }
  }

  /** Repeats until a sync has finished without a further rejection. */
  async #resync(): Promise<void> {
    let waitMs = RESYNC_WAIT_MS_MIN;
    for (let missed = this.#missedWrites; await this.#pause.sleep(waitMs); missed = this.#missedWrites) {
      if (missed !== this.#missedWrites) continue;
      if ((await this.#syncOnce(missed)) && missed === this.#missedWrites) break;
      waitMs = Math.min(2 * waitMs, RESYNC_WAIT_MS_MAX);
    }
    this.#resyncing = undefined;
    this.#isInDoubt = false;
  }

  /** Returns whether enough peers were synced. Gives up at the first rejection beyond the `missed` ones. */
  async #syncOnce(missed: number): Promise<boolean> {
    const { coverage, others } = this.deps;
    const synced = new Map<NodeId, boolean>();
    for (const peer of [...others.values()]) {
      if (this.#isStopped || missed !== this.#missedWrites) return false;
      if (this.#isDue(synced, peer)) await this.#addTo(synced, peer);
    }
    if (coverage.needsAllPeers || this.#isInDoubt) return [...others.values()].every(({ id }) => synced.has(id));
    return this.#isEnough(synced);
  }

  /**
   * Without a caught-up primary, a write's only reachable copies may be on fallbacks: as orphans, or on their way to a
   * peer that is catching up too. A fallback counts only once it has delivered this node's orphans, and such a peer
   * only through a comparison after it has received its own.
   */
  async #isEnough(synced: Synced): Promise<boolean> {
    const { compare, coverage, others, selfId } = this.deps;
    if (!coverage.isEnough(synced)) return false;
    if (!coverage.needsFallbacks(synced)) return true;
    const present = [...others.values()].filter((peer) => synced.has(peer.id) && peer.reachable());
    const owes = await Promise.all(present.map((holder) => mayHoldHints(holder, selfId)));
    const confirmed = new Map(present.filter((_, at) => !owes[at]).map(({ id }) => [id, synced.get(id) === true]));
    if (!coverage.isEnough(confirmed)) return false;
    // The hints for other peers hold none of this node's keys.
    const fellows = coverage.fellowReplicas();
    for (const peer of present.filter(({ id }) => confirmed.get(id) === false && fellows.has(id))) {
      const owed = await Promise.all(present.map((holder) => holder !== peer && mayHoldHints(holder, peer.id)));
      if (owed.includes(true) || !(await compare(peer))) confirmed.delete(peer.id);
    }
    return coverage.isEnough(confirmed);
  }

  /** Whether the peer is reachable, and was not synced or has caught up since. */
  #isDue(synced: Synced, peer: Peer): boolean {
    const wasCaughtUp = synced.get(peer.id);
    return peer.reachable() && (wasCaughtUp === undefined || (!wasCaughtUp && this.deps.leaders.isNodeCaughtUp(peer)));
  }

  async #addTo(synced: Map<NodeId, boolean>, peer: Peer): Promise<void> {
    const { leaders } = this.deps;
    const [term, isCaughtUp] = [leaders.termOf(peer.id), leaders.isNodeCaughtUp(peer)];
    if (await this.#syncWith(peer)) synced.set(peer.id, isCaughtUp && leaders.termOf(peer.id) === term);
  }

  async #syncWith(peer: Peer): Promise<boolean> {
    // A founder on an empty disk presumes that it holds its partitions, and would fetch them key by key. The
    // peer may also know of an event that voids this node's record.
    if (!(await this.deps.gossip(peer))) return false;
    const hintCount = await queryPeer(peer, QUERY_KIND.leaders, HINT_COUNT_QUERY);
    if (typeof hintCount === 'string' || hintCount.length !== 4 || hintCount.readUInt32LE(0) > 0) return false;
    return this.deps.compare(peer);
  }
}

/** A node of release 1.1.0 responds with nothing, and is not waited for. */
async function mayHoldHints(holder: Peer, target: NodeId): Promise<boolean> {
  const count = await queryPeer(holder, QUERY_KIND.leaders, encodeOwedTo(target));
  return typeof count === 'string' || count.some((byte) => byte !== 0);
}
