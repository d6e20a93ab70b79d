/** What a commit sends to the replicas besides its rows: the versions that its jobs have read without a quorum, and their receipts. */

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

  /** Whether another node must confirm something before the batch may write ordinary puts. */
  get arePending(): boolean {
    return this.batch.unread.length > 0 || (this.#tracked.length > 0 && !this.#isAnnounced);
  }

  /** Whether all origins would ask this node for receipts. They may not know one that has just joined. */
  isWitness({ id }: Peer): boolean {
    const { leads } = this.batch.around.quorum;
    return !this.#tracked.some(({ peersKnown }) => leads.isNewerPeer(id, peersKnown));
  }

  contentWith(rows: readonly FinalRow[], storage: BatchContent['storage']): BatchContent {
    const { unread } = this.batch;
    const reads: ReadKey[] = [];
    // A written row carries the clock that it was built on.
    for (const { key, object, isFlushed } of unread)
      if (object === key.object || isFlushed || rows.length === 0) reads.push(key);
    if (rows.length > 0) this.#receipts = encodeReceipts(this.#tracked);
    return { rows, reads, receipts: this.#receipts ?? [], isChecked: unread.length > 0, storage };
  }

  /** Checks the unread keys in a round of their own. */
  async verify(): Promise<Failure | undefined> {
    const { around, unread } = this.batch;
    if (unread.length === 0) return undefined;
    const content = { ...EMPTY_BATCH, reads: unread.splice(0).map(({ key }) => key), isChecked: true };
    return this.failureOf(await confirmAtReplica(around.batches, around.batches.routeOf(content), content));
  }

  /** Ordinary puts carry no receipts. So another node must first know that these requests may take effect, or their origins could repeat them. */
  async announce(): Promise<Failure | undefined> {
    const { batches, quorum } = this.batch.around;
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

  /** For a batch that no replica has applied. */
  failureOf(refusal: BatchRefusal | undefined): Failure | undefined {
    return refusal && (refusal === 'ineligible' ? LEADER_GONE : refusal === 'fenced' ? FENCED : NOT_ACCEPTED);
  }

  /** Keeps the leader's own receipts, and returns the failure for the jobs that are still open. */
  end(failure: Failure | undefined): Failure | undefined {
    const { batches, receipts } = this.batch.around;
    if (failure === undefined || mayHaveWritten(failure)) {
      for (const list of this.#receipts ?? []) receipts.keep(batches.self, list, failure === undefined);
    }
    if (failure !== FENCED) return failure;
    // The replica does not say which request it has fenced. The origins send the others again.
    for (const job of this.jobs) if (job.request !== undefined) job.end(NOT_LEADER);
    return NOT_ACCEPTED;
  }
}

const FENCED: Failure = { code: 'Overloaded', reason: 'the origin of a request has abandoned it' };
