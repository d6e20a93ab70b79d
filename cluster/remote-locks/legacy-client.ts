/**
 * Only for a rolling upgrade from a release before protocol 15: commits a batch with remote locks through its leaders.
 * Unlike a record, such a commit is not fenced.
 *
 * ```
 *   commit ──> every leader           each writes its rows to W replicas and unlocks; see also `legacy-direct-commit.ts`
 *   release ─> every leader           with several leaders: confirms that all have the commit
 * ```
 */
import { withTimeout } from '../background/deadline.js';
import { addTo } from '../bytes/add-to.js';
import { tryDecode } from '../bytes/byte-fields.js';
import { LEADER_GONE } from '../executor/locked-key.js';
import type { CommitPart } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { asPartialWrite, beforeWriting, isRetryable } from '../quorum/outcome.js';
import { type FinalRow, type WriteScope, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import type { LegacyCommits } from './legacy-commits.js';
import { commitDirectly, ownFirst } from './legacy-direct-commit.js';
import { COMMIT_BYTES_MAX, COMMIT_LATE_MS, RELEASE_DELAY_MS } from './limits.js';
import { failureIn, type TransactionQuery } from './lock-messages.js';

/** The part of `LockClient` that these commits use. */
interface LockMessenger {
  send(peer: Peer, query: TransactionQuery): Promise<Buffer | CallError>;
  deliver(peer: Peer, message: TransactionQuery): Promise<void>;
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void;
}

export class LegacyClient {
  /** For each peer, the ids of finished batches that have not been reported to it yet. */
  readonly #ended = new Map<Peer, number[]>();

  constructor(
    readonly quorum: QuorumDependencies,
    readonly commits: LegacyCommits,
    readonly self: NodeId,
    private readonly locks: LockMessenger,
  ) {}

  /** Writes the rows and releases all locks. `parts` has every leader, also those without rows. */
  commit(id: number, parts: readonly CommitPart[]): Promise<Failure | undefined> {
    if (parts.every(({ leader }) => leader.peer !== undefined)) this.unlock(undefined, id, false);
    const writing = parts.filter(({ rows }) => rows.length > 0);
    const bytes = writing.reduce((sum, { rows }) => rows.reduce((inner, { object }) => inner + object.length, sum), 0);
    const isLarge = bytes > COMMIT_BYTES_MAX;
    const direct = writing.length < 2 || isLarge ? undefined : commitDirectly(this, id, parts);
    return this.commits.track(direct ?? this.#commitAtLeaders(id, parts, writing, isLarge));
  }

  write(rows: readonly FinalRow[], scope: WriteScope): Promise<Failure | undefined> {
    return new Promise((resolve) => writeAll(this.quorum, rows, scope, resolve));
  }

  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void {
    if (peer === undefined) this.commits.forget(this.self, id);
    this.locks.unlock(peer, id, mayLackRows);
  }

  /**
   * Queues a notice to the peer that a batch has ended everywhere. If the notice is lost, the peer just writes the rows
   * again.
   */
  releaseLater(peer: Peer, id: number): void {
    if (this.#ended.size === 0) {
      this.quorum.world.timers.after(RELEASE_DELAY_MS, () => {
        for (const [each, ids] of this.#ended) void this.locks.deliver(each, { kind: 'release', ids });
        this.#ended.clear();
      });
    }
    addTo(this.#ended, peer, id);
  }

  /** With `isLarge`, this node bypasses the leaders and writes to the replicas itself. */
  async #commitAtLeaders(
    id: number,
    parts: readonly CommitPart[],
    writing: readonly CommitPart[],
    isLarge: boolean,
  ): Promise<Failure | undefined> {
    const commit = (part: CommitPart): Promise<Failure | undefined> =>
      isLarge ? this.write(part.rows, 'part') : this.#commitAt(id, part, writing, parts.length === 1);
    const failures = await Promise.all(writing.filter(({ leader }) => leader.peer !== undefined).map(commit));
    // Write locally last, so that another leader knows the commit if this node crashes midway.
    for (const part of writing) if (part.leader.peer === undefined) failures.push(await commit(part));
    const failure = failures.find(Boolean);
    if (failure?.code === 'StoreFailed' && isRetryable(failure) && parts.length === 1 && !isLarge) {
      // The only leader is out of disk space. It keeps the locks until the other replicas have the rows.
      const direct = commitDirectly(this, id, parts);
      return direct ?? this.write(parts[0].rows, 'whole').finally(() => this.#unlockAll(id, parts));
    }
    if (isLarge || parts.length > 1) this.#unlockAll(id, parts);
    // Another leader may have written its part.
    if (failure !== undefined && writing.length > 1) return asPartialWrite(failure);
    return failure?.code === 'LocksRevoked' ? LEADER_GONE : failure;
  }

  async #commitAt(
    id: number,
    part: CommitPart,
    writing: readonly CommitPart[],
    isOnlyLeader: boolean,
  ): Promise<Failure | undefined> {
    const { leader, rows } = part;
    const changed = ownFirst(part, writing);
    const { peer } = leader;
    if (peer === undefined)
      return new Promise((resolve) => this.commits.commit(leader.id, id, changed, rows.length, resolve));
    const pending = this.locks.send(peer, { kind: 'commit', id, own: rows.length, changed, durability: undefined });
    // Do not wait for a stalled leader: the rows must be written in time for the next leader to read them.
    const response = await withTimeout(this.quorum.world.timers, COMMIT_LATE_MS, pending);
    if (typeof response !== 'string') {
      const failure = tryDecode(() => failureIn(response));
      return failure && beforeWriting(failure);
    }
    const failure = await this.write(rows, 'part');
    if (isOnlyLeader) this.unlock(peer, id, true);
    return failure;
  }

  #unlockAll(id: number, parts: readonly CommitPart[]): void {
    for (const { leader, rows } of parts) this.unlock(leader.peer, id, rows.length > 0);
    this.unlock(undefined, id, false);
  }
}
