/**
 * The locks of this node's batches at other leaders, and their commits.
 *
 * ```
 *   add ─────> every leader           locks the keys if they are free. Otherwise the batch unlocks all, and queues:
 *   take ────> one after the other
 *   more ────> a leader               undeclared keys
 *   commit ──> every leader           each writes its rows to W replicas and unlocks; see also `direct-commit.ts`
 *   let go ──> every leader           if there were several: all have the commit
 * ```
 *
 * Every leader gets the rows of all, and rows are final. So any participant can complete a commit that was interrupted.
 */

import { within } from '../background/deadline.js';
import { addTo } from '../bytes/add-to.js';
import { readable } from '../bytes/byte-fields.js';
import type { RowSource } from '../collections/row-source.js';
import { LOCK_WAIT_MS_MAX } from '../executor/limits.js';
import { LOCK_TIMEOUT, type LockSet } from '../executor/lock-set.js';
import { type Granted, hasReason, LEADER_GONE, type LockedKey, type LockRequest } from '../executor/locked-key.js';
import type { CommitPart, RemoteLeaders, RemoteLocks } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { sleep } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { askAnyway } from '../quorum/eligibility/relay.js';
import { beforeWriting, isNothingDone, ofPart } from '../quorum/outcome.js';
import { type FinalRow, type WriteScope, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import { areElsewhere, fetchAnswers } from '../routing/long-answers.js';
import type { Peer } from '../wire/peer.js';
import type { CallFault } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { commitDirectly, ownFirst } from './direct-commit.js';
import { type Grants, REVOKED } from './grants.js';
import { LeaderRows } from './leader-rows.js';
import {
  COMMIT_BYTES_MAX,
  COMMIT_LATE_MS,
  FORGET_MS,
  GRANT_MS_MAX,
  GRANTS_CHECK_MS,
  UNLOCK_AGAIN_MS,
} from './limits.js';
import { decodeTaken, encodeQuestion, failureIn, type TransactionQuestion } from './lock-messages.js';

const MALFORMED: Failure = { code: 'Overloaded', reason: 'a node answered a transaction badly' };

export class LockClient implements RemoteLeaders {
  /** By peer: the batches that have ended everywhere, of which it has not been told yet. */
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

  ask(peer: Peer, question: TransactionQuestion): Promise<Buffer | CallFault> {
    const { leads, routes } = this.quorum;
    return askAnyway(leads, peer, QUERY_KIND.transaction, encodeQuestion(question, routes.partitionCount));
  }

  write(rows: readonly FinalRow[], scope: WriteScope): Promise<Failure | undefined> {
    return new Promise((resolve) => writeAll(this.quorum, rows, scope, resolve));
  }

  /** As `RemoteLocks.unlock`. `peer` undefined: this node. */
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void {
    if (peer !== undefined) {
      const written = { kind: 'commit', id, own: 0, changed: [], durability: undefined } as const;
      void this.#deliver(peer, mayLackRows ? written : { kind: 'let go', ids: [id] });
    } else if (mayLackRows) this.grants.commit(this.self, id, [], 0, () => undefined);
    else this.grants.unlock(this.self, id);
  }

  /** Tells a peer that a batch has ended everywhere, together with others. A peer that never hears it writes the rows once more. */
  forgetLater(peer: Peer, id: number): void {
    if (this.#ended.size === 0) {
      this.quorum.world.timers.after(FORGET_MS, () => {
        for (const [each, ids] of this.#ended) void this.#deliver(each, { kind: 'let go', ids });
        this.#ended.clear();
      });
    }
    addTo(this.#ended, peer, id);
  }

  /** An unanswered lock request may still arrive, after the batch has ended. Nothing else would release these locks. */
  async keepUnlocking(peer: Peer, id: number): Promise<void> {
    for (let ms = 0; ms < GRANT_MS_MAX && !this.quorum.leads.isStopped; ms += GRANTS_CHECK_MS) {
      await sleep(this.quorum.world.timers, GRANTS_CHECK_MS);
      void this.ask(peer, { kind: 'let go', ids: [id] });
    }
  }

  /** Repeats a message until the peer has it, or would have revoked the locks anyway. */
  async #deliver(peer: Peer, message: TransactionQuestion): Promise<void> {
    const { leads, world } = this.quorum;
    const untilUs = world.clock.monotonicUs() + GRANT_MS_MAX * 1000;
    while (typeof (await this.ask(peer, message)) === 'string') {
      if (world.clock.monotonicUs() > untilUs || leads.isStopped) return;
      await sleep(world.timers, UNLOCK_AGAIN_MS);
    }
  }
}

class BatchLocks implements RemoteLocks {
  /** The leaders that were asked for locks, and those that have granted some. */
  readonly #asked = new Set<Peer>();
  readonly #granting = new Set<Peer>();

  constructor(
    private readonly client: LockClient,
    readonly id: number,
  ) {}

  async lock(peer: Peer, wanted: readonly LockRequest[], mode: 'wait' | 'try'): Promise<Granted | Failure | undefined> {
    const client = this.client;
    const { hybridClock, leads, world } = client.quorum;
    const kind = mode === 'wait' ? 'take' : this.#asked.has(peer) ? 'more' : 'add';
    const question = { kind, id: this.id, asked: hybridClock.next(), wanted } as const;
    const isSent = peer.reachable() || leads.via(peer.id) !== undefined;
    const untilUs = world.clock.monotonicUs() + LOCK_WAIT_MS_MAX * 1000;
    this.#asked.add(peer);
    let answer: Buffer | CallFault;
    do answer = await client.ask(peer, question);
    while (answer === 'timeout' && kind === 'take' && world.clock.monotonicUs() < untilUs);
    if (typeof answer === 'string' && isSent && kind !== 'more') void client.keepUnlocking(peer, this.id);
    if (answer === 'timeout') return LOCK_TIMEOUT;
    if (typeof answer === 'string' || answer.length === 0) return undefined;
    const bytes = areElsewhere(answer) ? await fetchAnswers(answer, peer, client.quorum) : answer;
    if (bytes === undefined) return undefined;
    const granted = readable(() => failureIn(bytes) ?? decodeTaken(bytes, wanted)) ?? MALFORMED;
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
    const answers = Array.from(this.#granting, async (peer) => {
      const answer = await client.ask(peer, { kind: 'hold', id: this.id });
      return typeof answer !== 'string' && answer.length > 0;
    });
    return (await Promise.all([client.grants.renew(client.self, this.id), ...answers])).every(Boolean);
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
    const isLong = bytes > COMMIT_BYTES_MAX;
    const direct = writing.length < 2 || isLong ? undefined : commitDirectly(client, this.id, parts);
    return client.grants.track(direct ?? this.#commitAtLeaders(parts, writing, isLong));
  }

  /** `isLong`: this node writes to the replicas itself. */
  async #commitAtLeaders(
    parts: readonly CommitPart[],
    writing: readonly CommitPart[],
    isLong: boolean,
  ): Promise<Failure | undefined> {
    const commit = (part: CommitPart): Promise<Failure | undefined> =>
      isLong ? this.client.write(part.rows, 'part') : this.#commitAt(part, writing, parts.length === 1);
    const failures = await Promise.all(writing.filter(({ leader }) => leader.peer !== undefined).map(commit));
    // This node comes last: if it fails on the way, another leader knows the commit.
    for (const part of writing) if (part.leader.peer === undefined) failures.push(await commit(part));
    const failure = failures.find(Boolean);
    if (failure?.code === 'StoreFailed' && isNothingDone(failure) && parts.length === 1 && !isLong) {
      // The only leader has no room, and keeps the locks until the other replicas have the rows.
      const direct = commitDirectly(this.client, this.id, parts);
      return direct ?? this.client.write(parts[0].rows, 'whole').finally(() => this.#unlockAll(parts));
    }
    if (isLong || parts.length > 1) this.#unlockAll(parts);
    // Another leader may have written its part.
    if (failure !== undefined && writing.length > 1) return ofPart(failure);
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
    const asked = client.ask(peer, { kind: 'commit', id, own: rows.length, changed, durability: undefined });
    // A stalled leader is not waited for, because its successor must find the rows.
    const answer = await within(client.quorum.world.timers, COMMIT_LATE_MS, asked);
    if (typeof answer !== 'string') {
      const failure = readable(() => failureIn(answer));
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
