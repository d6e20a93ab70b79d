/**
 * Only for a rolling upgrade from a release before protocol 15: a leader's side of the commit messages that such a
 * cluster uses in place of records. Every leader with rows receives the whole commit, so any of them can complete it.
 */
import { withTimeout } from '../background/deadline.js';
import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import type { LockSet } from '../executor/lock-set.js';
import { conflict, type Failure } from '../failure.js';
import type { Timer } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { mergeLocally } from '../quorum/merge-locally.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import { type FinalRow, type WriteProgress, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Durability } from '../storage/cache/waiters.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { COMMIT_LATE_MS, COMMIT_WAIT_MS_MAX, GRANT_MS_MAX, GRANTS_CHECK_MS } from './limits.js';
import { lockMessages } from './lock-messages.js';

/** The leader had revoked the locks, and has written nothing. */
const REVOKED: Failure = conflict('LocksRevoked');

/** A commit that includes other leaders' rows. It is kept until all leaders have it. */
interface KnownCommit {
  readonly rows: readonly FinalRow[];
  readonly receivedUs: number;
  /** Set once this node writes all rows itself. */
  writing?: Promise<unknown>;
}

interface LockSource {
  locksOf(owner: NodeId, id: number): LockSet | undefined;
  unlock(owner: NodeId, id: number): void;
}

export class LegacyCommits {
  /** Keyed by `nameOf`. */
  readonly #commits = new Map<string, KnownCommit>();
  /** The commits of this node's own batches that are in flight. */
  readonly #writing = new Set<Promise<unknown>>();
  #timer: Timer | undefined;

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly grants: LockSource,
  ) {}

  /**
   * Writes a batch's rows and unlocks its keys. The first `own` rows belong to this leader. If there are further rows,
   * the write proceeds even without locks, because other leaders may have written their part. With `durability`, all
   * rows are only merged locally, and the origin node replicates them.
   */
  commit(
    owner: NodeId,
    id: number,
    rows: readonly FinalRow[],
    own: number,
    done: (failure: Failure | undefined) => void,
    durability?: Durability,
  ): void {
    const { grants, quorum } = this;
    const { leaders, world } = quorum;
    leaders.checkStall();
    const locks = grants.locksOf(owner, id);
    if (own < rows.length) {
      this.#commits.set(nameOf(owner, id), { rows, receivedUs: world.clock.monotonicUs() });
      if (!leaders.isStopped) this.#timer ??= world.timers.every(GRANTS_CHECK_MS, () => this.#completeOverdue());
    } else if (locks === undefined) {
      grants.unlock(owner, id);
      done(REVOKED);
      return;
    }
    const ownRows = rows.slice(0, own);
    const progressed = (progress: WriteProgress): void => {
      // Keep the locks. The origin node unlocks after it has written the rows to other replicas or aborted.
      if (progress !== 'nowhere') locks?.unlockAfter(ownRows, progress);
    };
    if (durability !== undefined)
      mergeLocally(quorum, rows, { durability, isAtomic: true }, () => progressed('local'), done);
    else {
      const reply = (failure: Failure | undefined): void => {
        if (failure !== undefined && !mayHaveWritten(failure) && failure.code !== 'StoreFailed') {
          this.forget(owner, id);
          grants.unlock(owner, id);
        }
        done(failure);
      };
      writeAll(quorum, ownRows, own < rows.length ? 'part' : 'led', reply, progressed);
    }
  }

  /** The origin node reports that the batch has ended everywhere. */
  forget(owner: NodeId, id: number): void {
    if (this.#commits.size > 0) this.#commits.delete(nameOf(owner, id));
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

  /** Writes the commit, if this node knows it. */
  complete(owner: NodeId, id: number): Promise<unknown> | undefined {
    const commit = this.#commits.get(nameOf(owner, id));
    return commit && this.#write(commit);
  }

  /** Writes the commit, if a peer that cannot fence it knows it. */
  async completeFrom(peer: Peer, owner: NodeId, id: number): Promise<'timeout' | undefined> {
    const messages = lockMessages(this.quorum.routes.partitionCount);
    const response = await queryPeer(peer, QUERY_KIND.transaction, encode(messages.query, { kind: 'ask', owner, id }));
    if (typeof response === 'string') return response === 'timeout' ? response : undefined;
    const rows = tryDecode(() => decode(messages.knownRows, response)) ?? [];
    if (rows.length > 0) await this.#write({ rows, receivedUs: 0 });
    return undefined;
  }

  /** Writes all commits known to this node, in case their origin nodes have failed. */
  completeAll(): Promise<unknown>[] {
    const writes = [...this.#writing, ...Array.from(this.#commits.values(), (commit) => this.#write(commit))];
    return writes.length === 0 ? [] : [withTimeout(this.quorum.world.timers, COMMIT_WAIT_MS_MAX, Promise.all(writes))];
  }

  stop(): void {
    this.#timer?.stop();
  }

  /** Writes all rows of a commit on behalf of its origin node, at most once. */
  #write(commit: KnownCommit): Promise<unknown> {
    commit.writing ??= new Promise((resolve) => writeAll(this.quorum, commit.rows, 'part', resolve));
    return commit.writing;
  }

  /** Another leader may have missed an overdue commit or stalled, and its successor must find the rows. */
  #completeOverdue(): void {
    const nowUs = this.quorum.world.clock.monotonicUs();
    for (const [name, commit] of this.#commits) {
      const ageMs = (nowUs - commit.receivedUs) / 1000;
      if (ageMs >= COMMIT_LATE_MS) void this.#write(commit);
      if (ageMs > 2 * GRANT_MS_MAX) this.#commits.delete(name);
    }
    if (this.#commits.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}

function nameOf(owner: NodeId, id: number): string {
  return `${owner} ${id}`;
}
