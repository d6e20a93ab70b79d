/**
 * HOT PATH. The sender's side of a commit record that fits one message. The commit is decided once any witness accepts
 * the record. Only then is it applied to the local replica.
 *
 * ```
 *   sent ──────────────────────────> accepted ──────> ended ──> settled    W replicas have each row; all witnesses have responded
 *     └─ no response ─> sent further ─┘   └─> completing ─┘                  with ordinary puts, which also reach fallbacks
 * ```
 */
import assert from 'node:assert/strict';
import type { Failure } from '../../failure.js';
import { machineIn, secondMachine } from '../../placement/machines.js';
import type { Placement } from '../../placement/placement.js';
import { zoneOf } from '../../placement/zones.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability, REFUSED, STORED, type WriteWaiter } from '../../storage/cache/waiters.js';
import { rowGroupOf } from '../../versioning/row-group.js';
import { IGNORE_RESULT } from '../../wire/ignore-result.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import type { CallError } from '../../wire/peer-calls.js';
import type { QuorumDependencies } from '../dependencies.js';
import { durabilityPlan } from '../durability.js';
import { placementOf } from '../key-placement.js';
import { QUORUM_FAILED, QUORUM_MET, Tally } from '../tally.js';
import type { FinalRow, WriteProgress } from '../write-all.js';
import type { WriteGeneration } from '../writes-in-flight.js';
import { type BatchContent, type BatchVerdict, EMPTY_BATCH, type Portion, VERDICTS } from './batch-message.js';
import {
  absentPrimaries,
  type BatchRoute,
  furtherWitnesses,
  isPrimaryIn,
  isQuorumAlone,
  shareOf,
} from './batch-route.js';
import type { BatchSender, OwnRecord } from './batch-sender.js';
import { Completion } from './completion.js';
import { BATCH_RESENDS_MAX } from './limits.js';
import { reachesTransitional, TransitionalPuts } from './transitional-puts.js';

/** Why no witness accepted a record. `declined` means that none objected to it. */
export type BatchRefusal = Exclude<BatchVerdict, 'stored' | 'store failed' | 'no base'>;

/** Callbacks for a commit. A rejected record gets only `refused`, and an accepted one the other calls. */
export interface BatchListener {
  /** `mayBeApplied` is true if a witness did not respond and may have accepted the record. */
  refused(refusal: BatchRefusal, mayBeApplied: boolean): void;
  /** Must call `merge`. If that returns true the local replica has its rows; otherwise `progressed` follows. */
  store(merge: () => boolean): void;
  progressed(progress: WriteProgress): void;
  done(failure: Failure | undefined): void;
  /** Called last, once all witnesses have responded. Those in `stored` have released the batch's locks. */
  settled?(stored: readonly Peer[]): void;
}

/** Identifies a record, and decides which fences stop it. */
export interface RecordId {
  readonly id: number;
  /** The sender's period of eligibility, or `NO_EPOCH`. */
  readonly epoch: number;
  /** Whether other nodes hold locks for the record, under its id. */
  readonly hasRemoteLocks: boolean;
}

const NOT_ELIGIBLE: Failure = { code: 'OutcomeUnknown', reason: 'the leader became ineligible during the commit' };

export class BatchWrite implements QueryHandler, WriteWaiter {
  readonly #node: QuorumDependencies;
  /** One for each replica set. */
  readonly #tallies: Tally[];
  #localDurability: Durability = BUFFER;
  #remoteDurability: Durability = BUFFER;
  #isLocalRequired = false;
  readonly #startedUs: number;
  readonly #stalls: number;
  readonly #bytes: number;
  readonly #generation: WriteGeneration;
  #state: 'sent' | 'sent further' | 'accepted' | 'completing' | 'ended' | 'settled' = 'sent';
  #witnesses: readonly Peer[];
  #awaitedPeers: number;
  readonly #stored: Peer[] = [];
  /** Peers that did not store their rows and still need repair. */
  readonly #lacking: Peer[] = [];
  #refusal: BatchRefusal = 'declined';
  #mayBeApplied = false;
  #isMerged = false;
  #isCommitted = false;
  #hasMissedPrimary = false;
  #isStoredLocally = false;
  #resends = 0;
  #completion: Completion | undefined;
  #transitional: TransitionalPuts | undefined;
  #onEnd: (() => void) | undefined;

  constructor(
    private readonly sender: BatchSender,
    private readonly record: RecordId,
    private readonly route: BatchRoute,
    private content: BatchContent,
    private readonly listener: BatchListener,
  ) {
    const { leaders, world, writes } = sender.node;
    this.#node = sender.node;
    this.#tallies = route.sets.map(({ keyspace, placement }) => {
      const { local, remote, localRequired } = durabilityPlan(keyspace);
      const tally = new Tally(false, keyspace.writeZones);
      const second = secondMachine(placement, keyspace);
      const hasFallbacks = keyspace.sloppy && placement.targets.length > placement.n;
      // If the tally fails, ordinary puts follow, which can find a second machine among the fallbacks.
      tally.expectMachines(second === 'awaited' && hasFallbacks ? 'required' : second);
      // If this node stores none of the rows, their replicas make the synced write of `fsync-one`.
      const asked = placement.isPrimary ? remote : local;
      if (asked > this.#remoteDurability) this.#remoteDurability = asked;
      if (placement.isPrimary && local > this.#localDurability) this.#localDurability = local;
      this.#isLocalRequired ||= localRequired && placement.isPrimary;
      if (placement.isPrimary) tally.expect(1);
      for (const peer of route.peers) if (isPrimaryIn(placement, peer)) tally.expect(1);
      return tally;
    });
    this.#startedUs = world.clock.monotonicUs();
    this.#stalls = leaders.stalls;
    this.#bytes = content.rows.reduce((sum, { object }) => sum + object.length, 0);
    this.#generation = writes.track();
    this.#witnesses = route.peers;
    this.#awaitedPeers = route.peers.length;
  }

  get isDecided(): boolean {
    return this.#state === 'ended';
  }

  start(): void {
    const { hybridClock, identity, writes } = this.#node;
    identity.noteCounter(hybridClock.last);
    if (this.#bytes > 0) writes.begin(this.#bytes);
    if (this.record.hasRemoteLocks) this.#register();
    if (this.#awaitedPeers > 0) this.#sendFirst();
    else this.#unaccepted();
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    const verdict = VERDICTS[body[0]] ?? 'declined';
    if (verdict === 'no base') this.#resendWhole(peer);
    else this.#responded(peer, verdict);
  }

  failed(peer: Peer, fault: CallError): void {
    this.#mayBeApplied ||= fault !== 'refused' && this.#bytes > 0;
    const isSlow = fault === 'timeout' && this.#isUndecided && peer.reachable();
    if (isSlow && this.#resends++ < BATCH_RESENDS_MAX) this.#send([peer]);
    else this.#responded(peer, 'declined');
  }

  stored(failure: Failure | undefined): void {
    this.#isStoredLocally = failure === undefined;
    if (failure === undefined) this.#count(undefined, this.sender.self, true);
    else if (this.#state === 'accepted') this.#complete();
    this.#decide();
  }

  get #isUndecided(): boolean {
    return this.#state === 'sent' || this.#state === 'sent further';
  }

  /** A witness needs every row to complete the record, so it gets patches only for those that it stores. */
  #sendFirst(): void {
    const { content, route } = this;
    const patched = this.sender.patcher.patch(content.rows);
    if (patched === undefined) this.#send(route.peers);
    else if (route.peers.every((peer) => this.#shareOf(peer) === undefined))
      this.#send(route.peers, { ...content, rows: patched });
    else
      for (const peer of route.peers) {
        const rows = [...content.rows];
        for (const at of this.#shareOf(peer) ?? rows.keys()) rows[at] = patched[at];
        this.#send([peer], { ...content, rows });
      }
  }

  #resendWhole(peer: Peer): void {
    this.#node.paths['record resent without patches']++;
    this.sender.patcher.noteMissedBase(this.content.rows);
    this.#send([peer]);
    // The witness has ignored a notice that came before the record.
    if (this.#isCommitted) this.sender.noteCommitted([peer], this.record.id);
  }

  #send(peers: readonly Peer[], content = this.content): void {
    const { id, epoch } = this.record;
    this.sender.send(peers, content, id, epoch, this.#remoteDurability, this, this.#portionOf);
  }

  readonly #portionOf = (peer: Peer): Portion | undefined => {
    const rows = this.#bytes === 0 ? undefined : this.#shareOf(peer);
    return rows && { kind: 'share', rows };
  };

  #shareOf(peer: Peer | undefined): number[] | undefined {
    return shareOf(this.#node, this.route, this.content.rows, peer);
  }

  #rowsOf(peer: Peer | undefined): readonly FinalRow[] {
    const { rows } = this.content;
    return this.#shareOf(peer)?.map((at) => rows[at]) ?? rows;
  }

  #responded(peer: Peer, verdict: Exclude<BatchVerdict, 'no base'>): void {
    this.#awaitedPeers--;
    if (this.#witnesses === this.route.peers) {
      this.#count(peer, peer.id, verdict === 'stored');
      (verdict === 'stored' ? this.#stored : this.#lacking).push(peer);
    }
    if (verdict === 'ineligible') this.#node.leaders.writeRejected();
    if (this.#isUndecided) {
      if (verdict === 'stored' || verdict === 'store failed') this.#accept();
      else {
        if (isStronger(verdict, this.#refusal)) this.#refusal = verdict;
        if (this.#awaitedPeers === 0 || (this.#bytes === 0 && verdict !== 'declined')) this.#unaccepted();
      }
    }
    if (this.#isMerged && this.#lacking.length > 0) for (const each of this.#lacking.splice(0)) this.#repair(each);
    this.#decide();
    this.#settle();
  }

  /** An undefined `peer` is this node. */
  #count(peer: Peer | undefined, id: NodeId, isStored: boolean): void {
    for (let at = 0; at < this.#tallies.length; at++) {
      const [tally, { placement }] = [this.#tallies[at], this.route.sets[at]];
      if (!isPrimaryIn(placement, peer)) continue;
      if (isStored) tally.count();
      else tally.discard();
      this.#hasMissedPrimary ||= !isStored;
      if (isStored && tally.zonesNeeded > 0) tally.countZone(zoneOf(placement, id));
      if (isStored && tally.lacksMachine) tally.countMachine(machineIn(placement, id));
    }
  }

  /** No witness has accepted the record. Unless one objects to it, other nodes may take their place. */
  #unaccepted(): void {
    const { leaders, replica } = this.#node;
    if (!this.#mayBeApplied && this.#refusal === 'declined' && replica.health.isDiskShort && this.#lacksSpace())
      this.#refusal = 'disk full';
    const isOpen = this.#refusal === 'declined' || (this.#refusal === 'disk full' && this.#storesAll());
    // A record that may have been applied cannot be rolled back, and no primary is left to check it.
    const needsCheck = this.content.isChecked && !this.#mayBeApplied;
    const mayGoOn = isOpen && this.#bytes > 0 && !needsCheck;
    const further = mayGoOn && this.#state === 'sent' ? furtherWitnesses(this.#node, this.route) : [];
    leaders.checkStall();
    if (further.length > 0) this.#sendFurther(further);
    // After a stall, silence may mean that the others have fenced the record and closed their links.
    else if (mayGoOn && this.#decidesAlone() && leaders.stalls === this.#stalls) this.#accept();
    else this.#refuse();
  }

  /** A sole witness that has crashed keeps its share but forgets the record, so only this node can write the rest. */
  #decidesAlone(): boolean {
    const { peers } = this.route;
    const mayBePartial =
      this.#mayBeApplied && this.#state === 'sent' && peers.length === 1 && this.#shareOf(peers[0]) !== undefined;
    return mayBePartial || isQuorumAlone(this.route);
  }

  #sendFurther(witnesses: readonly Peer[]): void {
    this.#node.paths['record sent to further witnesses']++;
    this.#state = 'sent further';
    this.content = { ...this.content, reads: [], isChecked: false };
    this.#witnesses = witnesses;
    this.#awaitedPeers = witnesses.length;
    this.#send(witnesses);
  }

  #lacksSpace(): boolean {
    return this.#rowsOf(undefined).some((row) => this.#node.replica.health.lacksSpaceFor(row));
  }

  #storesAll(): boolean {
    return !this.#node.replica.health.isDiskShort && this.route.sets.every(({ placement }) => placement.isPrimary);
  }

  #accept(): void {
    assert(this.#isUndecided, 'a record is decided twice');
    if (this.#bytes === 0) {
      this.#end(undefined);
      return;
    }
    const needsPuts = this.#state === 'sent further' || this.#needsPuts();
    this.#state = 'accepted';
    if (!needsPuts) this.listener.store(() => this.#merge());
    if (this.#isMerged) {
      this.#repairAbsent();
      this.#copyToTransitional();
    } else this.#complete();
    this.#decide();
  }

  #copyToTransitional(): void {
    const [{ placement }] = this.route.sets;
    if (placement.written === placement.n) return;
    this.#transitional = new TransitionalPuts(this.#node, placement, this.content, this.#tallies[0], () =>
      this.#decide(),
    );
    this.#transitional.send(this.#remoteDurability);
  }

  #repairAbsent(): void {
    for (const { placement } of this.route.sets) {
      if (this.#hasAllPrimaries(placement)) continue;
      for (const { peer } of absentPrimaries(this.route, placement)) {
        if (peer !== undefined && !this.#lacking.includes(peer)) this.#lacking.push(peer);
      }
    }
    if (this.#lacking.length > 0) for (const each of this.#lacking.splice(0)) this.#repair(each);
  }

  #hasAllPrimaries({ targets, n }: Placement): boolean {
    for (let at = 0; at < n; at++) {
      const peer = targets[at]?.peer;
      if (peer !== undefined && !this.route.peers.includes(peer)) return false;
    }
    return true;
  }

  /** Unlike records, ordinary puts also reach fallbacks, and handle the failures of a moving partition's replicas. */
  #needsPuts(): boolean {
    for (const { address, keyspace, placement } of this.route.sets) {
      const { group, n, targets, written } = placement;
      if (placementOf(this.#node, address).group !== group) return true;
      if (written > n && !(reachesTransitional(this.route) && this.#hasAllPrimaries(placement))) return true;
      if (keyspace.sloppy && targets.length > n && !this.#hasAllPrimaries(placement)) return true;
    }
    return false;
  }

  #merge(): boolean {
    const { counters, replica } = this.#node;
    const rows = this.#rowsOf(undefined);
    if (rows.length > 0) {
      const { storage } = this.content;
      const group = rowGroupOf(rows, storage === 'whole');
      const durability = this.#localDurability;
      const result =
        storage === 'bulk' || !replica.health.canBuffer
          ? replica.writeTogether(group, true, durability, this)
          : replica.mergeInMemory(group, durability, this);
      if (result === undefined || result === REFUSED) return false;
      this.#isStoredLocally = result === STORED;
      if (result === STORED) this.#count(undefined, this.sender.self, true);
    }
    counters.coordinated_puts += this.content.rows.length;
    this.#isMerged = true;
    return true;
  }

  #repair(peer: Peer): void {
    const rows = this.#rowsOf(peer);
    if (rows.length === 0) return;
    this.#node.site.onMissed(peer.id);
    const group = rowGroupOf(rows, this.content.storage === 'whole');
    if (peer.reachable()) peer.putTogether(IGNORE_RESULT, undefined, group, this.#remoteDurability);
    else for (const { address } of rows) this.#node.hints.note(peer.id, address);
  }

  #decide(): void {
    if (this.#state !== 'accepted') return;
    // A moving partition needs more than W copies, so ordinary puts follow any failure.
    let hasFailed = this.#transitional !== undefined && (this.#transitional.hasFailed || this.#hasMissedPrimary);
    let isMet = this.#isStoredLocally || !this.#isLocalRequired;
    for (let at = 0; at < this.#tallies.length; at++) {
      const { keyspace, placement } = this.route.sets[at];
      const verdict = this.#tallies[at].verdict(Math.min(keyspace.w, placement.n));
      hasFailed ||= verdict === QUORUM_FAILED;
      isMet &&= verdict === QUORUM_MET;
    }
    if (hasFailed) this.#complete();
    else if (isMet) this.#end(undefined);
  }

  #complete(): void {
    this.#node.paths['record completed with puts']++;
    this.#state = 'completing';
    const progressed = this.#isMerged ? undefined : (progress: WriteProgress) => this.listener.progressed(progress);
    const completion = new Completion(this.#node, () => [this.content.rows], { scope: 'part', progressed });
    this.#completion = completion;
    void completion.outcome.then((failure) => {
      if (failure !== undefined) this.#register();
      this.#end(failure);
    });
  }

  /** Makes new leaders, and leaders that want their locks back, wait for this record. */
  #register(): void {
    const { unfinished } = this.sender;
    const { id } = this.record;
    if (unfinished.has(id)) return;
    const outcome = new Promise<void>((resolve) => {
      this.#onEnd = resolve;
    });
    const own: OwnRecord = { outcome, whenSettled: () => outcome.then(() => this.#completion?.whenSettled()) };
    unfinished.set(id, own);
    void outcome.then(() => this.#completion?.ended).then(() => unfinished.delete(id));
  }

  #refuse(): void {
    const { counters, paths } = this.#node;
    this.#state = 'ended';
    counters.batches_refused++;
    paths['record refused']++;
    this.listener.refused(this.#refusal, this.#mayBeApplied);
    this.#finish();
  }

  #end(unwritten: Failure | undefined): void {
    const { counters, getLatency, putLatency, world, writes } = this.#node;
    // The next leader may have read the keys already.
    const failure = unwritten ?? (this.#refusal === 'ineligible' ? NOT_ELIGIBLE : undefined);
    const nowUs = world.clock.monotonicUs();
    this.#state = 'ended';
    (this.#bytes > 0 ? putLatency : getLatency).record(nowUs - this.#startedUs);
    if (this.#bytes > 0 && failure === undefined) {
      this.#isCommitted = true;
      if (this.#completion === undefined) this.#node.leases.settleAll(this.content.rows);
      counters.batches_committed++;
      writes.recordLatency(nowUs - this.#startedUs, nowUs);
      this.sender.noteCommitted(this.#witnesses, this.record.id);
    }
    this.listener.done(failure);
    this.#finish();
  }

  #finish(): void {
    this.#node.writes.complete(this.#generation);
    this.#onEnd?.();
    this.#settle();
  }

  #settle(): void {
    if (this.#state !== 'ended' || this.#awaitedPeers > 0 || this.#bytes === 0) return;
    this.#state = 'settled';
    this.#node.writes.end(this.#bytes);
    this.listener.settled?.(this.#stored);
  }
}

/** In ascending priority. The highest refusal of any witness decides the outcome of the batch. */
const REFUSALS: readonly BatchRefusal[] = ['declined', 'disk full', 'stale', 'fenced', 'ineligible'];

function isStronger(refusal: BatchRefusal, other: BatchRefusal): boolean {
  return REFUSALS.indexOf(refusal) > REFUSALS.indexOf(other);
}

/** Sends a record without rows. Resolves to undefined once a witness has accepted it. */
export function confirmAtReplica(
  sender: BatchSender,
  route: BatchRoute,
  content: Pick<BatchContent, 'reads' | 'isChecked'>,
): Promise<BatchRefusal | undefined> {
  if (route.peers.length === 0) return Promise.resolve('declined');
  const { hybridClock, leaders } = sender.node;
  const record = { id: hybridClock.next(), epoch: leaders.epoch, hasRemoteLocks: false };
  return new Promise((resolve) => {
    const accepted = (): void => resolve(undefined);
    const listener = { refused: resolve, store: accepted, progressed: accepted, done: accepted };
    new BatchWrite(sender, record, route, { ...EMPTY_BATCH, ...content }, listener).start();
  });
}
