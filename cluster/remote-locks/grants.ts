/**
 * The locks that this node has granted, as leader, to batches that span several nodes, and the commits that it has
 * received.
 *
 * If a batch's origin node fails, the leader queries the other nodes for the commit. Any node that has the commit has
 * all of its rows. If no node has it, nothing was written, and the locks are released.
 */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { KEEPS_CHANGING } from '../collections/large-collections.js';
import { type LockDependencies, LockSet } from '../executor/lock-set.js';
import { type Granted, LEADER_GONE, type LockRequest, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Peers } from '../membership/peers.js';
import type { Timer } from '../ports/timers.js';
import { mergeLocally } from '../quorum/merge-locally.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import { type FinalRow, type WriteProgress, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Durability } from '../storage/cache/waiters.js';
import { incarnationOf } from '../versioning/actor.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { COMMIT_LATE_MS, FAILED_CHECKS_MAX, GRANT_MS_MAX, GRANTS_CHECK_MS } from './limits.js';
import { lockMessages } from './lock-messages.js';

/** The leader had revoked the locks, and has written nothing. Other nodes compare the reason as a string. */
export const REVOKED = {
  code: 'Overloaded',
  reason: 'the transaction took too long, and its keys were given to others',
} as const satisfies Failure;

/** Identifies a batch, with its origin node's incarnation and the monotonic time of the last contact. */
interface BatchRef {
  readonly owner: NodeId;
  readonly id: number;
  readonly incarnation: string | undefined;
  lastSeenUs: number;
}

interface Grant extends BatchRef {
  readonly locks: LockSet;
  /** The result of the latest request for locks. */
  granted?: Promise<Granted | Failure>;
  isGranting: boolean;
  /** Consecutive checks that found the origin node down. */
  failedChecks: number;
}

/** A commit that includes other leaders' rows. It is kept until all leaders have it. */
interface KnownCommit extends BatchRef {
  readonly rows: readonly FinalRow[];
  /** Set once this node writes all rows itself. */
  writing?: Promise<unknown>;
}

export class Grants {
  /** Both maps are keyed by `nameOf`. */
  readonly #grants = new Map<string, Grant>();
  readonly #commits = new Map<string, KnownCommit>();
  /** The commits of this node's own batches that are in flight. */
  readonly #writing = new Set<Promise<unknown>>();
  #timer: Timer | undefined;

  constructor(
    private readonly deps: LockDependencies,
    private readonly peers: Pick<Peers, 'get' | 'values'>,
    readonly self: NodeId,
  ) {}

  get hasGrants(): boolean {
    return this.#grants.size > 0;
  }

  /**
   * 'take' waits for the locks, and keeps its queue position if it is resent. 'add' and 'more' lock only free keys, and
   * 'more' also requires that the batch still holds locks here. Resolves to undefined if nothing was locked.
   */
  async lock(
    kind: 'take' | 'add' | 'more',
    owner: NodeId,
    id: number,
    wanted: readonly LockRequest[],
  ): Promise<Granted | Failure | undefined> {
    const known = this.#grants.get(nameOf(owner, id));
    if (kind !== 'take' || known?.granted === undefined) {
      const isFree = wanted.every(({ address }) => this.deps.table.isFree(address.name));
      if (kind === 'more' ? known?.isGranting !== false || !isFree : kind === 'add' && !isFree) return undefined;
    }
    const grant = known ?? this.register(owner, id, new LockSet(this.deps));
    if (kind !== 'take' || grant.granted === undefined) grant.granted = grant.locks.lock(wanted);
    grant.isGranting = true;
    const granted = await grant.granted;
    grant.isGranting = false;
    if ('code' in granted)
      return granted === NOT_LEADER || granted === LEADER_GONE || granted === KEEPS_CHANGING ? undefined : granted;
    return granted.keys.find(({ readFailure }) => readFailure !== undefined)?.readFailure ?? granted;
  }

  /** Registers a grant. Also used for the local locks of this node's own batches. */
  register(owner: NodeId, id: number, locks: LockSet): Grant {
    const grant = { ...this.#batchRef(owner, id), locks, isGranting: false, failedChecks: 0 };
    this.#grants.set(nameOf(owner, id), grant);
    this.#watch();
    return grant;
  }

  /** Renews a batch's locks, and resolves to whether it still holds them. */
  async renew(owner: NodeId, id: number): Promise<boolean> {
    const { leaders, world } = this.deps.quorum;
    await leaders.whenReconfirmed();
    const grant = this.#held(owner, id);
    if (grant === undefined) return false;
    grant.failedChecks = 0;
    grant.lastSeenUs = world.clock.monotonicUs();
    return true;
  }

  /**
   * Writes a batch's rows and unlocks its keys. The first `own` rows belong to this leader. If there are further rows,
   * the write proceeds even without locks, because other leaders may have written their part. With `durability`, all
   * rows are only merged locally, and the origin node replicates them. Empty `rows` means that the batch was written
   * without this node.
   */
  commit(
    owner: NodeId,
    id: number,
    rows: readonly FinalRow[],
    own: number,
    done: (failure: Failure | undefined) => void,
    durability?: Durability,
  ): void {
    const { quorum } = this.deps;
    const name = nameOf(owner, id);
    quorum.leaders.checkStall();
    const grant = this.#held(owner, id);
    if (rows.length === 0) {
      this.#commits.delete(name);
      this.#grants.delete(name);
      void Promise.resolve(grant?.locks.abandon()).then(() => done(undefined));
      return;
    }
    if (own < rows.length) {
      this.#commits.set(name, { ...this.#batchRef(owner, id), rows });
      this.#watch();
    } else if (grant === undefined) {
      this.unlock(owner, id);
      done(REVOKED);
      return;
    }
    const ownRows = rows.slice(0, own);
    const progressed = (progress: WriteProgress): void => {
      // Keep the locks. The origin node unlocks after it has written the rows to other replicas or aborted.
      if (progress === 'nowhere') return;
      if (this.#grants.get(name) === grant) this.#grants.delete(name);
      grant?.locks.unlockAfter(ownRows, progress);
    };
    if (durability !== undefined)
      mergeLocally(quorum, rows, { durability, isAtomic: true }, () => progressed('local'), done);
    else {
      const reply = (failure: Failure | undefined): void => {
        if (failure !== undefined && !mayHaveWritten(failure) && failure.code !== 'StoreFailed') this.unlock(owner, id);
        done(failure);
      };
      writeAll(quorum, ownRows, own < rows.length ? 'part' : 'led', reply, progressed);
    }
  }

  /** Only valid if the batch did not write the keys locked here, or this node has all of its rows. */
  unlock(owner: NodeId, id: number): void {
    const name = nameOf(owner, id);
    const grant = this.#grants.get(name);
    this.#commits.delete(name);
    this.#grants.delete(name);
    // An abandoned lock set unlocks itself once this node has switched to a new actor.
    if (grant?.locks.isEnded === false) grant.locks.unlock();
  }

  /** Returns the rows of the given commit, or an empty array if this node has no record of it. */
  rowsOf(owner: NodeId, id: number): readonly FinalRow[] {
    return this.#commits.get(nameOf(owner, id))?.rows ?? [];
  }

  /** Tracks an in-flight commit of one of this node's batches. */
  track<T>(writing: Promise<T>): Promise<T> {
    this.#writing.add(writing);
    void writing.then(() => this.#writing.delete(writing));
    return writing;
  }

  /** Writes all commits known to this node, in case their origin nodes have failed. */
  completeCommits(): Promise<unknown>[] {
    return [...this.#writing, ...Array.from(this.#commits.values(), (commit) => this.#complete(commit))];
  }

  stop(): void {
    this.#timer?.stop();
  }

  #held(owner: NodeId, id: number): Grant | undefined {
    const grant = this.#grants.get(nameOf(owner, id));
    return grant?.locks.isEnded === false ? grant : undefined;
  }

  #batchRef(owner: NodeId, id: number): BatchRef {
    return {
      owner,
      id,
      incarnation: this.#incarnationOf(owner),
      lastSeenUs: this.deps.quorum.world.clock.monotonicUs(),
    };
  }

  /** Writes all rows of a commit on behalf of its origin node, at most once. */
  #complete(commit: KnownCommit): Promise<unknown> {
    commit.writing ??= new Promise((resolve) => writeAll(this.deps.quorum, commit.rows, 'part', resolve));
    return commit.writing;
  }

  #watch(): void {
    const { leaders, world } = this.deps.quorum;
    if (!leaders.isStopped) this.#timer ??= world.timers.every(GRANTS_CHECK_MS, () => this.#check());
  }

  #check(): void {
    for (const [name, grant] of this.#grants) {
      if (grant.locks.isEnded) this.#grants.delete(name);
      else if (!this.#isGone(grant)) grant.failedChecks = 0;
      // Wait for a second check, because the commit may still be in other nodes' socket buffers.
      else if (++grant.failedChecks >= FAILED_CHECKS_MAX) void this.#resolve(grant);
    }
    for (const [name, commit] of this.#commits) {
      // Complete overdue commits: another leader may have missed the commit or stalled, and its successor must find the
      // rows.
      if (!this.#isGone(commit) && this.#ageMs(commit) < COMMIT_LATE_MS) continue;
      void this.#complete(commit);
      if (this.#ageMs(commit) > 2 * GRANT_MS_MAX) this.#commits.delete(name);
    }
    if (this.#grants.size > 0 || this.#commits.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #isGone(batch: BatchRef): boolean {
    const { owner, incarnation } = batch;
    const isReachable =
      this.peers.get(owner)?.reachable() === true || this.deps.quorum.leaders.via(owner) !== undefined;
    // A restarted node has lost its batches, so their locks are orphaned.
    const isAlive = owner === this.self || (isReachable && this.#incarnationOf(owner) === incarnation);
    return !isAlive || this.#ageMs(batch) > GRANT_MS_MAX;
  }

  #incarnationOf(owner: NodeId): string | undefined {
    const actor = this.peers.get(owner)?.actor();
    return actor && incarnationOf(actor);
  }

  #ageMs({ lastSeenUs }: BatchRef): number {
    return (this.deps.quorum.world.clock.monotonicUs() - lastSeenUs) / 1000;
  }

  /** Determines whether a batch committed before its origin node failed. */
  async #resolve(grant: Grant): Promise<void> {
    const { owner, id, locks } = grant;
    const { quorum } = this.deps;
    const messages = lockMessages(quorum.routes.partitionCount);
    const query = encode(messages.query, { kind: 'ask', owner, id });
    const responses = await Promise.all(
      [...this.peers.values()].map((peer) => queryPeer(peer, QUERY_KIND.transaction, query)),
    );
    const rows = responses
      .map((reply) => (typeof reply === 'string' ? undefined : tryDecode(() => decode(messages.knownRows, reply))))
      .find((known) => known !== undefined && known.length > 0);
    // Stop if the batch has ended or its origin is back. After a timeout, retry at the next check, because a stalled
    // node may have the commit.
    if (this.#held(owner, id) !== grant || grant.failedChecks < FAILED_CHECKS_MAX) return;
    if (rows === undefined && responses.includes('timeout')) return;
    quorum.counters.transactions_resolved++;
    this.#grants.delete(nameOf(owner, id));
    // The origin may only be cut off by a network partition, and may still write with this leader's actors.
    if (rows === undefined) return locks.abandon();
    const names = new Set(locks.names);
    const own = rows.filter(({ address }) => names.has(address.owner.name));
    writeAll(quorum, own, 'part', () => undefined);
    locks.unlockAfter(own, 'elsewhere');
  }
}

function nameOf(owner: NodeId, id: number): string {
  return `${owner} ${id}`;
}
