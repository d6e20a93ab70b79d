/**
 * Locks keys at other leaders for this node's batches, and commits those batches.
 *
 * ```
 *   add ─────> every leader           locks the keys if they are free. Otherwise the batch unlocks everything and uses `take`
 *   take ────> one leader at a time   waits for the locks
 *   more ────> a leader               locks undeclared keys
 *   commit ──> every leader           each writes its rows to W replicas and unlocks; see also `direct-commit.ts`
 *   release ─> every leader           with several leaders: confirms that all have the commit
 * ```
 *
 * Every leader receives all rows with their final versions, so any participant can complete an interrupted commit.
 */

import { withTimeout } from '../background/deadline.js';
import { addTo } from '../bytes/add-to.js';
import { tryDecode } from '../bytes/byte-fields.js';
import type { RowSource } from '../collections/row-source.js';
import { LOCK_WAIT_MS_MAX } from '../executor/limits.js';
import { LOCK_TIMEOUT, type LockSet } from '../executor/lock-set.js';
import { type Granted, hasReason, LEADER_GONE, type LockedKey, type LockRequest } from '../executor/locked-key.js';
import type { CommitPart, RemoteLeaders, RemoteLocks } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { sleep } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { asPartialWrite, beforeWriting, isRetryable } from '../quorum/outcome.js';
import { type FinalRow, type WriteScope, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import { fetchReplies, isReplyHandle } from '../routing/deferred-replies.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { commitDirectly, ownFirst } from './direct-commit.js';
import { type Grants, REVOKED } from './grants.js';
import { LeaderRows } from './leader-rows.js';
import {
  COMMIT_BYTES_MAX,
  COMMIT_LATE_MS,
  GRANT_MS_MAX,
  GRANTS_CHECK_MS,
  RELEASE_DELAY_MS,
  UNLOCK_RETRY_MS,
} from './limits.js';
import { decodeGranted, encodeLockQuery, failureIn, type TransactionQuery } from './lock-messages.js';

const MALFORMED: Failure = { code: 'Overloaded', reason: 'a node sent a malformed transaction response' };

export class LockClient implements RemoteLeaders {
  /** For each peer, the ids of finished batches that have not been reported to it yet. */
  readonly #ended = new Map<Peer, number[]>();

  constructor(
    readonly quorum: QuorumDependencies,
    readonly grants: Grants,
    readonly self: NodeId,
  ) {}

  begin(local: LockSet): RemoteLocks {
    const id = this.quorum.hybridClock.next();
    this.grants.register(this.self, id, local);
    return new BatchLocks(this, id);
  }

  send(peer: Peer, query: TransactionQuery): Promise<Buffer | CallError> {
    const { leaders, routes } = this.quorum;
    return queryOrRelay(leaders, peer, QUERY_KIND.transaction, encodeLockQuery(query, routes.partitionCount));
  }

  write(rows: readonly FinalRow[], scope: WriteScope): Promise<Failure | undefined> {
    return new Promise((resolve) => writeAll(this.quorum, rows, scope, resolve));
  }

  /** Like `RemoteLocks.unlock`. An undefined `peer` means this node. */
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void {
    if (peer !== undefined) {
      const written = { kind: 'commit', id, own: 0, changed: [], durability: undefined } as const;
      void this.#deliver(peer, mayLackRows ? written : { kind: 'release', ids: [id] });
    } else if (mayLackRows) this.grants.commit(this.self, id, [], 0, () => undefined);
    else this.grants.unlock(this.self, id);
  }

  /**
   * Queues a notice to the peer that a batch has ended everywhere. If the notice is lost, the peer just writes the rows
   * again.
   */
  releaseLater(peer: Peer, id: number): void {
    if (this.#ended.size === 0) {
      this.quorum.world.timers.after(RELEASE_DELAY_MS, () => {
        for (const [each, ids] of this.#ended) void this.#deliver(each, { kind: 'release', ids });
        this.#ended.clear();
      });
    }
    addTo(this.#ended, peer, id);
  }

  /**
   * Sends unlock requests repeatedly. An unanswered lock request may still arrive after the batch has ended, and
   * nothing else would release its locks.
   */
  async keepUnlocking(peer: Peer, id: number): Promise<void> {
    for (let ms = 0; ms < GRANT_MS_MAX && !this.quorum.leaders.isStopped; ms += GRANTS_CHECK_MS) {
      await sleep(this.quorum.world.timers, GRANTS_CHECK_MS);
      void this.send(peer, { kind: 'release', ids: [id] });
    }
  }

  /** Repeats a message until the peer has it, or would have revoked the locks anyway. */
  async #deliver(peer: Peer, message: TransactionQuery): Promise<void> {
    const { leaders, world } = this.quorum;
    const untilUs = world.clock.monotonicUs() + GRANT_MS_MAX * 1000;
    while (typeof (await this.send(peer, message)) === 'string') {
      if (world.clock.monotonicUs() > untilUs || leaders.isStopped) return;
      await sleep(world.timers, UNLOCK_RETRY_MS);
    }
  }
}

class BatchLocks implements RemoteLocks {
  /** The leaders that were asked for locks, and those that have granted some. */
  readonly #requested = new Set<Peer>();
  readonly #granting = new Set<Peer>();

  constructor(
    private readonly client: LockClient,
    readonly id: number,
  ) {}

  async lock(peer: Peer, wanted: readonly LockRequest[], mode: 'wait' | 'try'): Promise<Granted | Failure | undefined> {
    const client = this.client;
    const { hybridClock, leaders, world } = client.quorum;
    const kind = mode === 'wait' ? 'take' : this.#requested.has(peer) ? 'more' : 'add';
    const query = { kind, id: this.id, asked: hybridClock.next(), wanted } as const;
    const isSent = peer.reachable() || leaders.via(peer.id) !== undefined;
    const untilUs = world.clock.monotonicUs() + LOCK_WAIT_MS_MAX * 1000;
    this.#requested.add(peer);
    let response: Buffer | CallError;
    do response = await client.send(peer, query);
    while (response === 'timeout' && kind === 'take' && world.clock.monotonicUs() < untilUs);
    if (typeof response === 'string' && isSent && kind !== 'more') void client.keepUnlocking(peer, this.id);
    if (response === 'timeout') return LOCK_TIMEOUT;
    if (typeof response === 'string' || response.length === 0) return undefined;
    const bytes = isReplyHandle(response) ? await fetchReplies(response, peer, client.quorum) : response;
    if (bytes === undefined) return undefined;
    const granted = tryDecode(() => failureIn(bytes) ?? decodeGranted(bytes, wanted)) ?? MALFORMED;
    if ('code' in granted) return hasReason(granted, LEADER_GONE) ? undefined : granted;
    hybridClock.observe(granted.counter);
    this.#granting.add(peer);
    return granted;
  }

  rowsAt(leader: Peer, key: LockedKey): RowSource {
    return new LeaderRows(this.client.quorum, leader, key);
  }

  async areHeld(): Promise<boolean> {
    const client = this.client;
    const responses = Array.from(this.#granting, async (peer) => {
      const response = await client.send(peer, { kind: 'hold', id: this.id });
      return typeof response !== 'string' && response.length > 0;
    });
    return (await Promise.all([client.grants.renew(client.self, this.id), ...responses])).every(Boolean);
  }

  unlock({ peer }: Target, mayLackRows: boolean): void {
    this.client.unlock(peer, this.id, mayLackRows);
  }

  abort(leaders: readonly Target[]): void {
    this.#unlockAll(leaders.map((leader) => ({ leader, rows: [] })));
  }

  commit(parts: readonly CommitPart[]): Promise<Failure | undefined> {
    const client = this.client;
    if (parts.every(({ leader }) => leader.peer !== undefined)) client.unlock(undefined, this.id, false);
    const writing = parts.filter(({ rows }) => rows.length > 0);
    const bytes = writing.reduce((sum, { rows }) => rows.reduce((inner, { object }) => inner + object.length, sum), 0);
    const isLarge = bytes > COMMIT_BYTES_MAX;
    const direct = writing.length < 2 || isLarge ? undefined : commitDirectly(client, this.id, parts);
    return client.grants.track(direct ?? this.#commitAtLeaders(parts, writing, isLarge));
  }

  /** With `isLarge`, this node bypasses the leaders and writes to the replicas itself. */
  async #commitAtLeaders(
    parts: readonly CommitPart[],
    writing: readonly CommitPart[],
    isLarge: boolean,
  ): Promise<Failure | undefined> {
    const commit = (part: CommitPart): Promise<Failure | undefined> =>
      isLarge ? this.client.write(part.rows, 'part') : this.#commitAt(part, writing, parts.length === 1);
    const failures = await Promise.all(writing.filter(({ leader }) => leader.peer !== undefined).map(commit));
    // Write locally last, so that another leader knows the commit if this node crashes midway.
    for (const part of writing) if (part.leader.peer === undefined) failures.push(await commit(part));
    const failure = failures.find(Boolean);
    if (failure?.code === 'StoreFailed' && isRetryable(failure) && parts.length === 1 && !isLarge) {
      // The only leader is out of disk space. It keeps the locks until the other replicas have the rows.
      const direct = commitDirectly(this.client, this.id, parts);
      return direct ?? this.client.write(parts[0].rows, 'whole').finally(() => this.#unlockAll(parts));
    }
    if (isLarge || parts.length > 1) this.#unlockAll(parts);
    // Another leader may have written its part.
    if (failure !== undefined && writing.length > 1) return asPartialWrite(failure);
    return hasReason(failure, REVOKED) ? LEADER_GONE : failure;
  }

  async #commitAt(
    part: CommitPart,
    writing: readonly CommitPart[],
    isOnlyLeader: boolean,
  ): Promise<Failure | undefined> {
    const client = this.client;
    const { id } = this;
    const { leader, rows } = part;
    const changed = ownFirst(part, writing);
    const { peer } = leader;
    if (peer === undefined)
      return new Promise((resolve) => client.grants.commit(leader.id, id, changed, rows.length, resolve));
    const pending = client.send(peer, { kind: 'commit', id, own: rows.length, changed, durability: undefined });
    // Do not wait for a stalled leader: the rows must be written in time for the next leader to read them.
    const response = await withTimeout(client.quorum.world.timers, COMMIT_LATE_MS, pending);
    if (typeof response !== 'string') {
      const failure = tryDecode(() => failureIn(response));
      return failure && beforeWriting(failure);
    }
    const failure = await this.client.write(rows, 'part');
    if (isOnlyLeader) this.unlock(leader, true);
    return failure;
  }

  #unlockAll(parts: readonly CommitPart[]): void {
    for (const { leader, rows } of parts) this.unlock(leader, rows.length > 0);
    this.client.unlock(undefined, this.id, false);
  }
}
