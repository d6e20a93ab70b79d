/**
 * HOT PATH. The leader's side of one commit. The commit is decided once any remote replica accepts the batch. Only then
 * is it applied to the local replica.
 */

import type { Failure } from '../../failure.js';
import { zoneOf } from '../../placement/zones.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { REFUSED, STORED, type WriteWaiter } from '../../storage/cache/waiters.js';
import { rowGroupOf } from '../../versioning/row-group.js';
import { IGNORE_RESULT } from '../../wire/ignore-result.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import type { CallError } from '../../wire/peer-calls.js';
import type { QuorumDependencies } from '../dependencies.js';
import { type DurabilityPlan, durabilityPlan } from '../durability.js';
import { placementOf } from '../key-placement.js';
import { QUORUM_FAILED, QUORUM_MET, Tally } from '../tally.js';
import { type WriteProgress, writeAll } from '../write-all.js';
import type { WriteGeneration } from '../writes-in-flight.js';
import { type BatchContent, type BatchVerdict, VERDICTS } from './batch-message.js';
import type { BatchRoute, BatchSender } from './batch-sender.js';
import { BATCH_RESENDS_MAX } from './limits.js';

/** Why no replica accepted a batch. `declined` means that none objected to its content. */
export type BatchRefusal = Exclude<BatchVerdict, 'stored' | 'store failed'>;

/**
 * Callbacks for a commit. A rejected batch gets only `refused`. An accepted batch gets the other calls, or just `done`
 * if it has no rows.
 */
export interface BatchListener {
  /** `mayBeApplied` is true if a replica did not respond and may have accepted the batch. */
  refused(refusal: BatchRefusal, mayBeApplied: boolean): void;
  /** Must call `merge`. If that returns true the local replica has the rows; otherwise `progressed` follows. */
  store(merge: () => boolean): void;
  progressed(progress: WriteProgress): void;
  done(failure: Failure | undefined): void;
}

const NOT_ELIGIBLE: Failure = { code: 'OutcomeUnknown', reason: 'the leader became ineligible during the commit' };

export class BatchWrite implements QueryHandler, WriteWaiter {
  readonly #node: QuorumDependencies;
  readonly #id: number;
  readonly #epoch: number;
  readonly #plan: DurabilityPlan;
  readonly #tally: Tally;
  readonly #startedUs: number;
  readonly #bytes: number;
  readonly #generation: WriteGeneration;
  /** `rewriting` means that the batch was accepted and is being completed with ordinary puts. */
  #state: 'sent' | 'accepted' | 'rewriting' | 'ended' = 'sent';
  #awaitedPeers: number;
  /** Peers that did not store the batch and still need repair. */
  readonly #lacking: Peer[] = [];
  #refusal: BatchRefusal = 'declined';
  #mayBeApplied = false;
  #isMerged = false;
  #isStoredLocally = false;
  #resends = 0;

  constructor(
    private readonly sender: BatchSender,
    private readonly route: BatchRoute,
    private readonly content: BatchContent,
    private readonly listener: BatchListener,
  ) {
    const { hybridClock, leaders, world, writes } = sender.node;
    this.#node = sender.node;
    this.#id = hybridClock.next();
    this.#epoch = leaders.epoch;
    this.#tally = new Tally(false, route.keyspace.writeZones);
    this.#plan = durabilityPlan(route.keyspace);
    this.#startedUs = world.clock.monotonicUs();
    this.#bytes = content.rows.reduce((sum, { object }) => sum + object.length, 0);
    this.#generation = writes.track();
    this.#awaitedPeers = route.peers.length;
  }

  /** The route must have a peer. */
  start(): void {
    this.#node.identity.noteCounter(this.#id);
    if (this.#bytes > 0) this.#node.writes.begin(this.#bytes);
    this.#tally.expect(this.#awaitedPeers + 1);
    this.#send(this.route.peers);
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    this.#responded(peer, VERDICTS[body[0]] ?? 'declined');
  }

  failed(peer: Peer, fault: CallError): void {
    this.#mayBeApplied ||= fault !== 'refused' && this.#bytes > 0;
    const isSlow = fault === 'timeout' && this.#state === 'sent' && peer.reachable();
    if (isSlow && this.#resends++ < BATCH_RESENDS_MAX) this.#send([peer]);
    else this.#responded(peer, 'declined');
  }

  stored(failure: Failure | undefined): void {
    this.#isStoredLocally = failure === undefined;
    if (failure === undefined) this.#count(this.sender.self);
    else if (this.#state === 'accepted') this.#rewrite();
    this.#decide();
  }

  #send(peers: readonly Peer[]): void {
    this.sender.send(peers, this.content, this.#id, this.#epoch, this.#plan.remote, this);
  }

  #responded(peer: Peer, verdict: BatchVerdict): void {
    const { leaders, writes } = this.#node;
    const isLast = --this.#awaitedPeers === 0;
    if (verdict === 'stored') this.#count(peer.id);
    else {
      this.#tally.discard();
      this.#lacking.push(peer);
    }
    if (verdict === 'ineligible') leaders.writeRejected();
    if (this.#state === 'sent') {
      if (verdict === 'stored' || verdict === 'store failed') this.#accept();
      else {
        if (verdict !== 'declined' && this.#refusal !== 'ineligible') this.#refusal = verdict;
        if (isLast || (this.#bytes === 0 && verdict !== 'declined')) this.#refuse();
      }
    }
    if (this.#isMerged && this.#lacking.length > 0) for (const each of this.#lacking.splice(0)) this.#repair(each);
    this.#decide();
    if (isLast && this.#bytes > 0) writes.end(this.#bytes);
  }

  #count(id: NodeId): void {
    this.#tally.count();
    if (this.#tally.zonesNeeded > 0) this.#tally.countZone(zoneOf(this.route.placement, id));
  }

  #accept(): void {
    const { keyspace, peers, placement } = this.route;
    const { n, targets, written } = placement;
    if (this.#bytes === 0) {
      this.#end(undefined);
      return;
    }
    this.#state = 'accepted';
    const isPrimaryDown = peers.length + 1 < n;
    // Unlike batch messages, ordinary puts also reach fallbacks and the extra replicas of a moving partition.
    const hasMoved = written > n || placementOf(this.#node, this.content.rows[0].address).group !== placement.group;
    const needsPuts = hasMoved || (isPrimaryDown && keyspace.sloppy && targets.length > n);
    if (!needsPuts) this.listener.store(() => this.#merge());
    if (!this.#isMerged) this.#rewrite();
    else if (isPrimaryDown)
      for (const { peer } of targets.slice(0, n)) if (peer && !peers.includes(peer)) this.#repair(peer);
  }

  #merge(): boolean {
    const { counters, replica } = this.#node;
    const { rows, storage } = this.content;
    if (!replica.canBuffer) return false;
    const group = rowGroupOf(rows, storage === 'whole');
    const { local } = this.#plan;
    const result =
      storage === 'bulk' ? replica.writeTogether(group, true, local, this) : replica.mergeInMemory(group, local, this);
    if (result === undefined || result === REFUSED) return false;
    counters.coordinated_puts += rows.length;
    this.#isStoredLocally = result === STORED;
    if (result === STORED) this.#count(this.sender.self);
    this.#isMerged = true;
    return true;
  }

  #repair(peer: Peer): void {
    this.#node.site.onMissed(peer.id);
    const { rows, storage } = this.content;
    if (peer.reachable())
      peer.putTogether(IGNORE_RESULT, undefined, rowGroupOf(rows, storage === 'whole'), this.#plan.remote);
    else for (const { address } of rows) this.#node.hints.note(peer.id, address);
  }

  #decide(): void {
    if (this.#state !== 'accepted') return;
    const verdict = this.#tally.verdict(Math.min(this.route.keyspace.w, this.route.placement.n));
    if (verdict === QUORUM_FAILED) this.#rewrite();
    else if (verdict === QUORUM_MET && (this.#isStoredLocally || !this.#plan.localRequired)) this.#end(undefined);
  }

  #rewrite(): void {
    this.#state = 'rewriting';
    const progressed = this.#isMerged ? undefined : (progress: WriteProgress) => this.listener.progressed(progress);
    writeAll(this.#node, this.content.rows, 'part', (failure) => this.#end(failure), progressed);
  }

  #refuse(): void {
    const { counters, writes } = this.#node;
    this.#state = 'ended';
    counters.batches_refused++;
    this.listener.refused(this.#refusal, this.#mayBeApplied);
    writes.complete(this.#generation);
  }

  #end(unwritten: Failure | undefined): void {
    const { counters, getLatency, putLatency, world, writes } = this.#node;
    // The next leader may have read the keys already.
    const failure = unwritten ?? (this.#refusal === 'ineligible' ? NOT_ELIGIBLE : undefined);
    const nowUs = world.clock.monotonicUs();
    this.#state = 'ended';
    (this.#bytes > 0 ? putLatency : getLatency).record(nowUs - this.#startedUs);
    if (this.#bytes > 0 && failure === undefined) {
      counters.batches_committed++;
      writes.recordLatency(nowUs - this.#startedUs, nowUs);
      this.sender.noteCommitted(this.route.peers, this.#id);
    }
    this.listener.done(failure);
    writes.complete(this.#generation);
  }
}

/** Sends a batch without rows. Resolves to undefined once a replica has accepted it. */
export function confirmAtReplica(
  sender: BatchSender,
  route: BatchRoute | undefined,
  content: BatchContent,
): Promise<BatchRefusal | undefined> {
  if (route === undefined || route.peers.length === 0) return Promise.resolve('declined');
  return new Promise((resolve) => {
    const accepted = (): void => resolve(undefined);
    new BatchWrite(sender, route, content, {
      refused: resolve,
      store: accepted,
      progressed: accepted,
      done: accepted,
    }).start();
  });
}

/** Whether the leader must record a write's receipts on another node before it applies the write. False if W = 1. */
export function hasWitness(node: QuorumDependencies, address: Address): boolean {
  return Math.min(node.keyspaces.ofRow(address).w, placementOf(node, address).n) > 1;
}
