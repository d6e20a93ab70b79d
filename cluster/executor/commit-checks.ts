/**
 * The metadata that a commit sends to replicas along with its rows: the versions that were read without a quorum, for
 * validation, and the receipts (recorded replies) of forwarded requests.
 */

import type { Failure } from '../failure.js';
import { type BatchContent, EMPTY_BATCH, type ReadKey, type ReceiptList } from '../quorum/batches/batch-message.js';
import { type BatchRefusal, confirmAtReplica, hasWitness } from '../quorum/batches/batch-write.js';
import { encodeReceipts, type TrackedRequest } from '../quorum/batches/receipts.js';
import { unreachableQuorum } from '../quorum/key-placement.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import type { Job } from './job.js';
import { LEADER_GONE, NOT_LEADER } from './locked-key.js';

/** No replica has accepted the batch, and nothing was written. Its jobs run again after a quorum read. */
export const NOT_ACCEPTED: Failure = { code: 'Overloaded', reason: 'the replicas have refused a batch' };

export class CommitChecks {
  readonly #tracked: TrackedRequest[] = [];
  #receipts: readonly ReceiptList[] | undefined;
  #isAnnounced = false;

  constructor(
    private readonly batch: Batch,
    private readonly jobs: readonly Job[],
  ) {
    for (const { request, state } of jobs) if (request !== undefined && state !== 'ended') this.#tracked.push(request);
  }

  /**
   * Whether the batch still needs another node to validate its reads or record its forwarded requests before it can be
   * written as ordinary puts.
   */
  get arePending(): boolean {
    return this.batch.unverified.length > 0 || (this.#tracked.length > 0 && !this.#isAnnounced);
  }

  /**
   * Whether every origin node would query this peer for receipts after a lost reply. An origin may not know a peer that
   * has just joined.
   */
  isWitness({ id }: Peer): boolean {
    const { leaders } = this.batch.deps.quorum;
    return !this.#tracked.some(({ peersKnown }) => leaders.isNewerPeer(id, peersKnown));
  }

  contentWith(rows: readonly FinalRow[], storage: BatchContent['storage']): BatchContent {
    const { unverified } = this.batch;
    const reads: ReadKey[] = [];
    // Written keys need no entry, because their rows carry the clock that they were based on.
    for (const { key, object, isFlushed } of unverified)
      if (object === key.object || isFlushed || rows.length === 0) reads.push(key);
    if (rows.length > 0) this.#receipts = encodeReceipts(this.#tracked);
    return { rows, reads, receipts: this.#receipts ?? [], isChecked: unverified.length > 0, storage };
  }

  /** Has a replica verify, in a separate round trip, the keys that were read only locally. */
  async verify(): Promise<Failure | undefined> {
    const { deps, unverified } = this.batch;
    if (unverified.length === 0) return undefined;
    const content = { ...EMPTY_BATCH, reads: unverified.splice(0).map(({ key }) => key), isChecked: true };
    return this.failureOf(await confirmAtReplica(deps.batches, deps.batches.routeOf(content), content));
  }

  /**
   * Notifies another node that the forwarded requests may take effect. Ordinary puts carry no receipts, so without this
   * an origin node could retry a request that was already applied.
   */
  async announce(): Promise<Failure | undefined> {
    const { batches, quorum } = this.batch.deps;
    const isDue = !this.#isAnnounced && this.#tracked.length > 0;
    this.#isAnnounced = true;
    if (!isDue) return undefined;
    this.#receipts ??= encodeReceipts(this.#tracked);
    const address = [...this.batch.slots.values()].find((slot) => hasWitness(quorum, slot.address))?.address;
    if (address === undefined) return undefined;
    const receipts = encodeReceipts(this.#tracked, false);
    return (
      unreachableQuorum(quorum, address) ??
      this.failureOf(
        await confirmAtReplica(
          batches,
          batches.witnessesOf(address, (peer) => this.isWitness(peer)),
          { ...EMPTY_BATCH, receipts },
        ),
      )
    );
  }

  /** Maps a refusal to a failure. Only valid if no replica has applied the batch. */
  failureOf(refusal: BatchRefusal | undefined): Failure | undefined {
    return refusal && (refusal === 'ineligible' ? LEADER_GONE : refusal === 'fenced' ? FENCED : NOT_ACCEPTED);
  }

  /** Stores the leader's own receipts, and returns the failure to report to the unfinished jobs. */
  end(failure: Failure | undefined): Failure | undefined {
    const { batches, receipts } = this.batch.deps;
    if (failure === undefined || mayHaveWritten(failure)) {
      for (const list of this.#receipts ?? []) receipts.keep(batches.self, list, failure === undefined);
    }
    if (failure !== FENCED) return failure;
    // The replica does not report which request is fenced, so fail all forwarded jobs. Their origins resend those still
    // wanted.
    for (const job of this.jobs) if (job.request !== undefined) job.end(NOT_LEADER);
    return NOT_ACCEPTED;
  }
}

const FENCED: Failure = { code: 'Overloaded', reason: 'the origin of a request has abandoned it' };
