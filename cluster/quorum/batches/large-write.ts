/**
 * The sender's side of a commit record that needs several messages. One witness holds all steps, and its acceptance of
 * the last one decides the commit. The sender then writes the rows with ordinary puts. A node that is a write quorum
 * alone keeps the record on its own disk instead.
 */
import type { Failure } from '../../failure.js';
import { BUFFER } from '../../storage/cache/waiters.js';
import type { Peer } from '../../wire/peer.js';
import {
  type BatchContent,
  type BatchVerdict,
  EMPTY_BATCH,
  type ReceiptList,
  unpackSteps,
  VERDICTS,
} from './batch-message.js';
import { type BatchRoute, furtherWitnesses, isQuorumAlone } from './batch-route.js';
import type { BatchSender, OwnRecord } from './batch-sender.js';
import type { BatchListener, BatchRefusal, RecordId } from './batch-write.js';
import { Completion } from './completion.js';
import { BATCH_RESENDS_MAX, STEPS_IN_FLIGHT_MAX } from './limits.js';

export interface LargeContent extends Pick<BatchContent, 'storage'> {
  /** The rows, as `packRows` encodes them. */
  readonly steps: readonly Buffer[];
  readonly receipts: readonly ReceiptList[];
  /** The address names of the keys. */
  readonly names: readonly string[];
}

export interface LargeListener extends Omit<BatchListener, 'store'> {
  /** Must call `write`, which stores some of the rows locally. */
  storeStep(write: () => void): void;
  /** Whether the batch still has all its locks. */
  holdsLocks(): boolean;
  /** No row was written. Unless the failure rules it out, the next start may still complete the record. */
  failed(failure: Failure): void;
}

const NO_ROWS = Buffer.alloc(4);

export class LargeWrite implements OwnRecord {
  readonly outcome: Promise<void>;
  readonly #decided: Promise<void>;
  #completion: Completion | undefined;
  /** The witnesses that may have all steps. */
  readonly #holders: Peer[] = [];
  #isLogged = false;

  constructor(
    private readonly sender: BatchSender,
    private readonly record: RecordId,
    private readonly route: BatchRoute,
    private readonly content: LargeContent,
    private readonly listener: LargeListener,
  ) {
    const { hybridClock, identity } = sender.node;
    identity.noteCounter(hybridClock.last);
    sender.unfinished.set(record.id, this);
    this.#decided = this.#decide();
    this.outcome = this.#decided.then(() => this.#finish());
  }

  /** While the batch holds its locks, they keep leaders away from its keys. */
  whenSettled(leads: (name: string) => boolean): Promise<unknown> | undefined {
    if (this.listener.holdsLocks() || !this.content.names.some(leads)) return undefined;
    return this.#decided.then(() => this.#completion?.whenSettled());
  }

  async #decide(): Promise<void> {
    const { node } = this.sender;
    const refusal = await this.#deposit();
    if (typeof refusal === 'object') return this.listener.failed(refusal);
    if (refusal !== undefined) return this.listener.refused(refusal, this.#holders.length > 0);
    const { steps, storage } = this.content;
    this.#completion = new Completion(node, () => unpackSteps(steps, node.routes.partitionCount), {
      scope: storage === 'whole' ? 'part' : 'step',
      progressed: (progress) => this.listener.progressed(progress),
      around: (write) => this.listener.storeStep(write),
    });
  }

  async #finish(): Promise<void> {
    const { log, node, unfinished } = this.sender;
    const { id } = this.record;
    const completion = this.#completion;
    if (completion !== undefined) {
      const failure = await completion.outcome;
      if (failure === undefined) {
        node.counters.batches_committed++;
        this.sender.noteCommitted(this.#holders, id);
      }
      this.listener.done(failure);
    }
    this.listener.settled?.([]);
    void Promise.resolve(completion?.ended).then(() => {
      unfinished.delete(id);
      if (this.#isLogged) void log.remove(id, this.content.steps.length);
    });
  }

  /** Gives the record to the first witness that takes it. Resolves to undefined once the commit is decided. */
  async #deposit(): Promise<BatchRefusal | Failure | undefined> {
    const { leaders, paths, replica } = this.sender.node;
    const { stalls } = leaders;
    const { route } = this;
    const isLocal = !this.record.hasRemoteLocks && route.sets.every(({ placement }) => placement.written === 1);
    const isOwn = route.sets.every(({ placement }) => placement.isPrimary);
    const isSoleReplica = isLocal && isOwn;
    let isFull = false;
    // The commit waits for this one witness, so a slow or starting node comes last.
    const peers = route.peers.toSorted(
      (a, b) => Number(leaders.hasFullShare(b.id)) - Number(leaders.hasFullShare(a.id)),
    );
    for (const peer of isSoleReplica ? [] : [...peers, ...furtherWitnesses(this.sender.node, route)]) {
      // No primary has space for the rows.
      if (isFull && !route.peers.includes(peer) && (replica.health.isDiskShort || !isOwn)) break;
      const verdict = await this.#sendTo(peer);
      isFull ||= verdict === 'disk full';
      if (verdict === 'declined' || verdict === 'disk full' || verdict === 'no base') continue;
      if (verdict === 'ineligible') leaders.writeRejected();
      if (verdict !== 'stored' && verdict !== 'store failed') return verdict;
      paths['large record']++;
      this.#holders.push(peer);
      return undefined;
    }
    if (isFull && (replica.health.isDiskShort || !isQuorumAlone(route))) return 'disk full';
    leaders.checkStall();
    if (!isQuorumAlone(route) || (this.#holders.length > 0 && leaders.stalls !== stalls)) return 'declined';
    paths['large record, logged']++;
    const failure = await this.sender.log.add(this.record.id, this.content.steps);
    this.#isLogged = failure === undefined;
    return failure && (this.#holders.length > 0 ? 'declined' : failure);
  }

  /** Each list of receipts is a step of its own, because it may fill a frame. */
  async #sendTo(peer: Peer): Promise<BatchVerdict> {
    const { steps, receipts } = this.content;
    const count = steps.length + receipts.length;
    const { batchBytesMax } = this.sender.node.thresholds;
    const inFlight: { readonly verdict: Promise<BatchVerdict>; readonly bytes: number }[] = [];
    const isFull = (): boolean =>
      inFlight.length >= STEPS_IN_FLIGHT_MAX || inFlight.reduce((sum, { bytes }) => sum + bytes, 0) >= batchBytesMax;
    for (let at = 0; at < count; at++) {
      // The last step decides, so all others must have arrived.
      while (at === count - 1 ? inFlight.length > 0 : isFull()) {
        const verdict = (await inFlight.shift()?.verdict) ?? 'declined';
        if (verdict !== 'stored') return verdict;
      }
      const bytes = (steps.at(at) ?? receipts[at - steps.length].bytes).length;
      inFlight.push({ verdict: this.#sendStep(peer, at, count), bytes });
    }
    return inFlight[0].verdict;
  }

  #sendStep(peer: Peer, at: number, count: number): Promise<BatchVerdict> {
    const { steps, receipts, storage } = this.content;
    const { id, epoch } = this.record;
    const content = { ...EMPTY_BATCH, storage, receipts: at < steps.length ? [] : [receipts[at - steps.length]] };
    const portion = { kind: 'step', at, count, rows: steps.at(at) ?? NO_ROWS } as const;
    return new Promise((resolve) => {
      let resends = 0;
      const send = (): void => this.sender.send([peer], content, id, epoch, BUFFER, handler, () => portion);
      const handler = {
        forwardReplied: (_peer: Peer, body: Buffer) => resolve(VERDICTS[body[0]] ?? 'declined'),
        failed: (_peer: Peer, fault: string) => {
          if (fault !== 'refused' && at === count - 1 && !this.#holders.includes(peer)) this.#holders.push(peer);
          if (fault === 'timeout' && peer.reachable() && resends++ < BATCH_RESENDS_MAX) send();
          else resolve('declined');
        },
      };
      send();
    });
  }
}
