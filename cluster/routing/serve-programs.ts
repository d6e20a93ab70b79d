/** HOT PATH. Runs the programs that other nodes forward to this one, or declines them with nothing written. */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { copyOf } from '../bytes/short-bytes.js';
import { mayHaveRows } from '../collections/key-state.js';
import type { Batch } from '../executor/batch.js';
import { Job, type JobClient } from '../executor/job.js';
import { Conflicts } from '../executor/job-precedence.js';
import type { TransactionBody } from '../executor/keys.js';
import { BUSY_MS, SHARED_KEYS_MAX } from '../executor/limits.js';
import { NOT_LEADER, toRead, type WantedKey } from '../executor/locked-key.js';
import type { QueuePosition } from '../executor/program-queues.js';
import type { Tx } from '../executor/tx.js';
import type { Failure } from '../failure.js';
import type { TrackedRequest } from '../quorum/batches/receipts.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { hasKind } from '../versioning/encoded.js';
import { COLLECTION } from '../versioning/kinds.js';
import { decodeStamp, isPast, STAMP_BYTES } from '../wire/forward-stamp.js';
import type { QueryResponder } from '../wire/queries.js';
import type { RoutingDependencies } from './dependencies.js';
import { undeclaredWrites } from './last-writes.js';
import { FRAME_REQUESTS_MAX, PROGRAM_REPLY_BYTES_MAX } from './limits.js';
import { NO_REPLY, PROGRAMS, type ProgramResult, programResults } from './program-message.js';

export interface ReceivedProgram {
  readonly wanted: readonly WantedKey[];
  /** Whether its origin has chosen this node to lock its undeclared keys, whichever leaders they have. */
  readonly isHosted?: boolean;
  readonly run: TransactionBody;
  /**
   * Returns the encoded reply and effects of the last run, or undefined if they are too large. `undeclared` are the keys
   * that the origin must add to its client's writes.
   */
  takeReply(undeclared: readonly Address[]): Buffer | undefined;
}

/** Returns undefined if this node cannot run the program. */
export type ProgramDecoder = (request: Buffer) => ReceivedProgram | undefined;

/** Per-client state for one forwarded message. */
class RemoteClient implements JobClient {
  uncommittedJobs = 0;
  position: QueuePosition | undefined;
  /** The jobs that have not committed here, or may not have. */
  readonly failed: ReceivedJob[] = [];
  /** The requests that have ended in batches without a record. */
  readonly reads: TrackedRequest[] = [];
}

class ReceivedJob extends Job implements ProgramResult {
  readonly address = undefined;
  status: ProgramResult['status'] = 'unsuited';
  reply = NO_REPLY;
  #isSkipped = false;
  /** Set once the job has failed. */
  #conflicts: Conflicts | undefined;

  constructor(
    private readonly node: RoutingDependencies,
    override readonly client: RemoteClient,
    /** Its index in the message. */
    private readonly at: number,
    private readonly program: ReceivedProgram | undefined,
    private readonly done: () => void,
  ) {
    super();
    if (program !== undefined) [this.keys, this.status] = [program.wanted, 'declined'];
  }

  run(tx: Tx): void {
    this.#isSkipped ||= isPast(this.notAfterUs, this.node.quorum) || this.#followsFailure;
    if (this.#isSkipped) tx.end();
    else this.program?.run(tx, () => tx.end());
  }

  /** If this job is recovered from its receipt, the client's earlier reads cannot be run again, so they need one too. */
  override addTracked(to: TrackedRequest[]): void {
    for (const read of this.client.reads) if (!read.hasReceipt && !to.includes(read)) to.push(read);
    super.addTracked(to);
  }

  get isHosted(): boolean {
    return this.program?.isHosted === true;
  }

  /** Such a job does not start, so that the origin can run its client's jobs in order. */
  get #followsFailure(): boolean {
    return this.client.failed.some((job) => job.at < this.at && job.#mayConflictWith(this));
  }

  /** The keys of a program that this node cannot run are unknown. */
  #mayConflictWith(later: ReceivedJob): boolean {
    return this.program === undefined || this.#conflicts?.withClient(later) === true;
  }

  override declines({ needs, needsOwnBatch, missing }: Tx, batch: Batch): boolean {
    if (this.#isSkipped || this.#followsFailure) return true;
    if (needs !== undefined && this.node.executor.hosts.isWrongHost(this, batch, needs)) {
      this.status = 'wrong host';
      return true;
    }
    const reply = this.program?.takeReply(this.#undeclaredWrites(this.program));
    const lacksKeys = missing.length > 0 && !this.#mayLock([...this.keys, ...missing.map(toRead)], batch);
    if (needsOwnBatch || lacksKeys || !reply || reply.length > PROGRAM_REPLY_BYTES_MAX) this.status = 'unsuited';
    else this.reply = reply;
    return this.status === 'unsuited';
  }

  #undeclaredWrites({ wanted }: ReceivedProgram): readonly Address[] {
    return this.node.features.has('undeclaredWrites') ? undeclaredWrites(this.used, wanted) : [];
  }

  /**
   * The origin predicts undeclared keys, so it locks those of other leaders faster, unless it lacks a large collection.
   */
  #mayLock(keys: readonly WantedKey[], { slots }: Batch): boolean {
    const { executor } = this.node;
    if (keys.length > SHARED_KEYS_MAX) return false;
    const hasLarge = (): boolean => this.keys.some(({ address }) => slots.get(address.name)?.isManyRows === true);
    return executor.soleLeader(keys) !== undefined || (executor.mayHost(keys) && (this.isHosted || hasLarge()));
  }

  /** Adds to `rows` the small strings and tombstones that were committed for the keys that this job has used. */
  addRows(rows: Map<string, FinalRow>): void {
    if (this.status !== 'committed') return;
    for (const slot of this.used) {
      const { address, object } = slot;
      if (
        !object ||
        object === slot.key.object ||
        slot.isFlushed ||
        object.length > this.node.quorum.thresholds.replyObjectBytesMax
      )
        continue;
      if (!hasKind(object, COLLECTION) && !mayHaveRows(object) && rows.size < FRAME_REQUESTS_MAX)
        rows.set(address.name, { address, object });
    }
  }

  endAsBusy(): void {
    this.status = 'busy';
    this.end(NOT_LEADER);
  }

  protected ended(failure: Failure | undefined): void {
    if (failure === undefined) this.status = 'committed';
    else if (mayHaveWritten(failure)) this.status = 'unknown';
    if (failure === undefined && this.request && !this.request.hasReceipt) this.client.reads.push(this.request);
    if (failure !== undefined) {
      this.#conflicts = new Conflicts([this]);
      this.client.failed.push(this);
    }
    this.done();
  }
}

/** Serves `QUERY_KIND.programs`. */
export function servePrograms(node: RoutingDependencies, decodeProgram: ProgramDecoder): QueryResponder {
  const { executor, forwarding, quorum, receipts, table } = node;
  /** The origins whose jobs have waited in vain. Their next ones bypass the queued programs, or they could starve. */
  const delayed = new Set<NodeId>();
  return (origin, body, respond) => {
    const stamp = decodeStamp(body);
    const message = stamp && tryDecode(() => decode(PROGRAMS, copyOf(body, STAMP_BYTES)));
    if (stamp === undefined || !message?.programs.length) return respond(NO_REPLY);
    const { confirmed, counter, programs } = message;
    const notAfterUs = quorum.world.clock.monotonicUs() + forwarding.lateness.remainingUs(origin, stamp);
    quorum.hybridClock.observe(counter);
    const peersKnown = quorum.leaders.peersKnownTo(origin);
    const jobs: ReceivedJob[] = [];
    // A job that is sent back loses its place in the queue. It stays unless it delays a reply or would miss its
    // deadline.
    const timer = quorum.world.timers.every(BUSY_MS, () => {
      if (left === jobs.length && !isPast(notAfterUs - BUSY_MS * 1000, quorum)) return;
      for (const job of jobs.filter(({ state }) => state === 'waiting')) {
        delayed.add(origin);
        job.endAsBusy();
      }
    });
    let front: QueuePosition | undefined;
    let left = programs.length;
    const done = (): void => {
      if (--left > 0) return;
      timer.stop();
      const rows = new Map<string, FinalRow>();
      for (const job of jobs) job.addRows(rows);
      const response = { counter: quorum.hybridClock.last, results: jobs, rows: [...rows.values()] };
      respond(encode(programResults(quorum.routes.partitionCount), response));
    };
    for (const { id, client: first, mayNeedMore, request } of programs) {
      const client = jobs.at(first)?.client ?? new RemoteClient();
      const job = new ReceivedJob(node, client, jobs.length, decodeProgram(request), done);
      const end = (): void => receipts.end(tracked);
      const tracked: TrackedRequest = { origin, id, confirmed, peersKnown, end, writeReply: (to) => to.raw(job.reply) };
      jobs.push(job);
      [job.request, job.mayNeedMore, job.notAfterUs] = [tracked, mayNeedMore, notAfterUs];
      const leader = job.isHosted ? undefined : executor.soleLeader(job.keys);
      const isHere = leader === undefined ? executor.mayHost(job.keys) : leader.peer === undefined;
      if (isHere && job.keys.some(({ address, isGuess }) => !isGuess && table.isBusy(address.name))) job.endAsBusy();
      else if (isHere && receipts.begin(tracked)) {
        if (delayed.delete(origin)) front = executor.newPosition();
        client.position = executor.submitProgram(job, client.position ?? front);
      } else job.end(NOT_LEADER);
    }
  };
}
