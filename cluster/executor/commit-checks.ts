/**
 * The metadata that a commit sends to replicas along with its rows: the versions that were read without a quorum, for
 * validation, and the receipts (recorded replies) of forwarded requests.
 */

import { chunksByBytes } from '../bytes/chunks.js';
import { conflict, type Failure } from '../failure.js';
import { type BatchContent, type ReadKey, type ReceiptList, readBytes } from '../quorum/batches/batch-message.js';
import { addReplicaSets, type BatchRoute, canCheck, routeOf } from '../quorum/batches/batch-route.js';
import { type BatchRefusal, confirmAtReplica } from '../quorum/batches/batch-write.js';
import { encodeReceipts, type TrackedRequest } from '../quorum/batches/receipts.js';
import { holdersWanted } from '../quorum/linearizable.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { FinalRow } from '../quorum/write-all.js';
import { DISK_FULL } from '../storage/replica/write-health.js';
import { versionFingerprint } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import type { Job } from './job.js';
import { LEADER_GONE, NOT_LEADER } from './locked-key.js';

/** No replica has accepted the batch, and nothing was written. Its jobs run again after a quorum read. */
const NOT_ACCEPTED: Failure = conflict('BatchRefused');

export class CommitChecks {
  readonly #tracked: TrackedRequest[] = [];
  #receipts: readonly ReceiptList[] | undefined;

  constructor(
    private readonly batch: Batch,
    private readonly jobs: readonly Job[],
  ) {
    for (const job of jobs) if (job.state !== 'ended') job.addTracked(this.#tracked);
  }

  /**
   * Whether every origin node would query this peer for receipts after a lost reply. An origin may not know a peer that
   * has just joined.
   */
  isWitness({ id }: Peer): boolean {
    const { leaders } = this.batch.deps.quorum;
    return !this.#tracked.some(({ peersKnown }) => leaders.isNewerPeer(id, peersKnown));
  }

  readonly admits = (peer: Peer): boolean => this.isWitness(peer);

  /** Encodes the replies of the forwarded requests. Call before anything is written. */
  recordReceipts(): readonly ReceiptList[] {
    this.#receipts ??= encodeReceipts(this.#tracked, this.batch.deps.quorum.thresholds.batchBytesMax);
    return this.#receipts;
  }

  /** Whether the witnesses of the route can validate the keys that were read only locally, as part of the commit. */
  canBeChecked({ sets, peers }: BatchRoute): boolean {
    const { deps, unverified } = this.batch;
    const [{ keyspace, placement }] = sets;
    const isShared = addReplicaSets(deps.quorum, [...sets], unverified.slice(0, 1)).length === 1;
    return isShared && peers.length > 0 && canCheck(deps.quorum, keyspace, placement);
  }

  contentWith(rows: readonly FinalRow[], storage: BatchContent['storage']): BatchContent {
    const { unverified } = this.batch;
    const reads: ReadKey[] = [];
    // Written keys need no entry, because their rows carry the clock that they were based on.
    for (const { key, object, isFlushed } of unverified) if (object === key.object || isFlushed) reads.push(key);
    return { rows, reads, receipts: this.recordReceipts(), isChecked: unverified.length > 0, storage };
  }

  /** For a batch that writes nothing: counts its keys as verified if leases show that they are still current. */
  verifyByLeases(): void {
    const { deps, remote, unverified } = this.batch;
    const { counters, getLatency, keyspaces, leases, replica, routes } = deps.quorum;
    let areCurrent = remote === undefined;
    // Every key counts towards the demand for its lease.
    for (const { address, key } of unverified) {
      const keyspace = keyspaces.ofRow(address);
      const isCovered = leases.covers(address, keyspace, routes.placement(address.partition, keyspace.n));
      const local = isCovered ? replica.peek(address) : undefined;
      areCurrent &&=
        local && key.object ? versionFingerprint(local) === versionFingerprint(key.object) : local === key.object;
    }
    if (!areCurrent || unverified.length === 0 || leases.takesSample()) return;
    counters.leased_reads += unverified.splice(0).length;
    // Without samples, the throttle of background work would take this node for idle.
    getLatency.record(0);
  }

  /** Has a replica verify, in a separate round trip, the keys that were read only locally. */
  async verify(): Promise<Failure | undefined> {
    const { deps, unverified } = this.batch;
    if (unverified.length === 0) return undefined;
    const reads = unverified.splice(0).map(({ key }) => key);
    const sets = addReplicaSets(deps.quorum, [], reads);
    const [{ keyspace, placement }] = sets;
    if (sets.length > 1 || !canCheck(deps.quorum, keyspace, placement)) return NOT_ACCEPTED;
    const route = routeOf(deps.quorum, sets, () => true);
    // One confirmation shows that two replicas have what the jobs have read.
    const routes =
      holdersWanted(keyspace, placement) > 2 ? route.peers.map((peer) => ({ ...route, peers: [peer] })) : [route];
    const { batchBytesMax, keysPerStep } = deps.quorum.thresholds;
    for (const part of chunksByBytes(reads, readBytes, batchBytesMax, keysPerStep)) {
      this.batch.keepAlive();
      const confirmations = routes.map((each) =>
        confirmAtReplica(deps.batches, each, { reads: part, isChecked: true }),
      );
      const refusal = (await Promise.all(confirmations)).find(Boolean);
      if (refusal !== undefined) return this.failureOf(refusal);
    }
    return undefined;
  }

  /** Maps a refusal to a failure. Only valid if no witness has applied the record. */
  failureOf(refusal: BatchRefusal | undefined): Failure | undefined {
    return refusal && FAILURES[refusal];
  }

  /** Stores the leader's own receipts, and returns the failure to report to the unfinished jobs. */
  end(failure: Failure | undefined): Failure | undefined {
    const { batches, receipts } = this.batch.deps;
    if (failure === undefined || mayHaveWritten(failure)) {
      for (const list of this.#receipts ?? []) receipts.keep(batches.self, list, failure === undefined);
    }
    if (failure === undefined && this.#receipts !== undefined)
      for (const request of this.#tracked) request.hasReceipt = true;
    if (failure?.code !== 'RequestFenced') return failure;
    // The replica does not report which request is fenced, so fail all forwarded jobs. Their origins resend those still
    // wanted.
    for (const job of this.jobs) if (job.request !== undefined) job.end(NOT_LEADER);
    return NOT_ACCEPTED;
  }
}

const FENCED: Failure = conflict('RequestFenced');

const FAILURES: Readonly<Record<BatchRefusal, Failure>> = {
  declined: NOT_ACCEPTED,
  stale: NOT_ACCEPTED,
  'disk full': DISK_FULL,
  fenced: FENCED,
  ineligible: LEADER_GONE,
};
