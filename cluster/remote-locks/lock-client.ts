/**
 * Locks keys at other leaders for this node's batches.
 *
 * ```
 *   add ─────> every leader           locks the keys if they are free. Otherwise the batch unlocks everything and uses `take`
 *   take ────> one leader at a time   waits for the locks
 *   next ────> the same leader        waits for the next step of a large batch's locks
 *   awaited ─> the same leader        asks for which key the batch is queued
 *   more ────> a leader               locks undeclared keys
 *   passed ──> a leader               the batch replaces a value that it has seen as expired
 *   release ─> a leader               unlocks, unless the commit record has done so
 *   written ─> every leader           a record that keeps its locks has its quorum
 *   disown ──> every leader           the outcome of the commit is unknown
 * ```
 */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, U32 } from '../bytes/codecs.js';
import type { RowSource } from '../collections/row-source.js';
import { LOCK_WAIT_MS_MAX, RENEW_MS } from '../executor/limits.js';
import { LOCK_TIMEOUT, type LockSet } from '../executor/lock-set.js';
import type { Granted, LockedKey, LockRequest } from '../executor/locked-key.js';
import type { RemoteLeaders, RemoteLocks } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { sleep } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { fetchReplies, isReplyHandle } from '../routing/deferred-replies.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { Features } from '../wire/versions.js';
import type { Grants } from './grants.js';
import { LeaderRows } from './leader-rows.js';
import { GRANT_MS_MAX, GRANTS_CHECK_MS, UNLOCK_RETRY_MS } from './limits.js';
import { decodeGranted, encodeLockQuery, failureIn, NO_ROWS, type TransactionQuery } from './lock-messages.js';

const MALFORMED: Failure = { code: 'Overloaded', reason: 'a node sent a malformed transaction response' };

type Relay = (peer: Peer) => Promise<boolean>;

export class LockClient implements RemoteLeaders {
  constructor(
    readonly quorum: QuorumDependencies,
    readonly grants: Grants,
    readonly self: NodeId,
    readonly features: Features,
  ) {}

  begin(local: LockSet): RemoteLocks {
    const id = this.quorum.hybridClock.next();
    this.grants.register(this.self, id, local);
    return new BatchLocks(this, id, local);
  }

  send(peer: Peer, query: TransactionQuery): Promise<Buffer | CallError> {
    const { leaders, routes } = this.quorum;
    return queryOrRelay(leaders, peer, QUERY_KIND.transaction, encodeLockQuery(query, routes.partitionCount));
  }

  /** Like `RemoteLocks.unlock`. An undefined `peer` means this node. */
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean, relay?: Relay): void {
    if (peer !== undefined) {
      const written = { kind: 'abandon', id, unused: NO_ROWS } as const;
      void (mayLackRows ? this.deliver(peer, written, relay) : this.deliver(peer, { kind: 'release', ids: [id] }));
    } else if (mayLackRows) void this.grants.abandon(this.self, id);
    else this.grants.unlock(this.self, id);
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

  /**
   * Repeats a message until the peer has it, or would have revoked the locks anyway. If there is no direct link,
   * `relay` must succeed first.
   */
  async deliver(peer: Peer, message: TransactionQuery, relay?: Relay): Promise<void> {
    const { leaders, world } = this.quorum;
    const untilUs = world.clock.monotonicUs() + GRANT_MS_MAX * 1000;
    for (;;) {
      const maySend = relay === undefined || peer.reachable() || (await relay(peer));
      if (maySend && typeof (await this.send(peer, message)) !== 'string') return;
      if (world.clock.monotonicUs() > untilUs || leaders.isStopped) return;
      await sleep(world.timers, UNLOCK_RETRY_MS);
    }
  }
}

class BatchLocks implements RemoteLocks {
  /** The leaders that were asked for locks, and those that have granted some. */
  readonly #requested = new Set<Peer>();
  readonly #granting = new Set<Peer>();
  /** The eligibility of each leader when it was first asked. */
  readonly #terms = new Map<NodeId, number>();
  /** The request that may be queued at a leader. */
  #waiting: { readonly peer: Peer; readonly wanted: readonly LockRequest[] } | undefined;

  constructor(
    private readonly client: LockClient,
    readonly id: number,
    private readonly local: LockSet,
  ) {}

  async lock(peer: Peer, wanted: readonly LockRequest[], mode: 'wait' | 'try'): Promise<Granted | Failure | undefined> {
    const client = this.client;
    const { hybridClock, leaders, world } = client.quorum;
    const isFirst = !this.#requested.has(peer);
    const waits = mode === 'wait' && (isFirst || client.features.has('ordering'));
    const kind = isFirst ? (waits ? 'take' : 'add') : waits ? 'next' : 'more';
    const query = { kind, id: this.id, asked: hybridClock.next(), wanted } as const;
    const isSent = peer.reachable() || leaders.via(peer.id) !== undefined;
    const untilUs = world.clock.monotonicUs() + LOCK_WAIT_MS_MAX * 1000;
    this.#requested.add(peer);
    if (!this.#terms.has(peer.id)) this.#terms.set(peer.id, leaders.termOf(peer.id));
    let response: Buffer | CallError;
    if (waits) this.#waiting = { peer, wanted };
    do response = await client.send(peer, query);
    while (response === 'timeout' && waits && !this.local.isEnded && world.clock.monotonicUs() < untilUs);
    this.#waiting = undefined;
    if (typeof response === 'string' && isSent && isFirst) void client.keepUnlocking(peer, this.id);
    if (response === 'timeout') return LOCK_TIMEOUT;
    if (typeof response === 'string' || response.length === 0) return undefined;
    const bytes = isReplyHandle(response) ? await fetchReplies(response, peer, client.quorum) : response;
    if (bytes === undefined) return undefined;
    const granted = tryDecode(() => failureIn(bytes) ?? decodeGranted(bytes, wanted)) ?? MALFORMED;
    if ('code' in granted) return granted.code === 'LeaderGone' ? undefined : granted;
    hybridClock.observe(granted.counter);
    this.#granting.add(peer);
    return granted;
  }

  async awaitedKey(): Promise<string | undefined> {
    const waiting = this.#waiting;
    if (waiting === undefined || !this.client.features.has('awaitedKeys')) return undefined;
    const response = await this.client.send(waiting.peer, { kind: 'awaited', id: this.id });
    if (typeof response === 'string' || waiting !== this.#waiting) return undefined;
    const at = tryDecode(() => decode(U32, response));
    return at === undefined ? undefined : waiting.wanted.at(at)?.address.name;
  }

  rowsAt(leader: Peer, key: LockedKey): RowSource {
    return new LeaderRows(this.client.quorum, leader, key, this.client.features);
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

  get areIntact(): boolean {
    const { grants, quorum } = this.client;
    for (const [id, term] of this.#terms) if (quorum.leaders.termOf(id) !== term) return false;
    return !grants.fences.isFenced(this.id);
  }

  abort(leaders: readonly Target[]): void {
    for (const leader of leaders) this.unlock(leader, false);
    this.client.unlock(undefined, this.id, false);
  }

  finish(leaders: readonly Target[], hasRows: (leader: Target) => boolean, relay: Relay): void {
    // Relaying many steps can take longer than a leader keeps its locks without a renewal.
    const renewing: Relay = (peer) => {
      const renew = (): void => void this.client.send(peer, { kind: 'hold', id: this.id });
      const timer = this.client.quorum.world.timers.every(RENEW_MS, renew);
      return relay(peer).finally(() => timer.stop());
    };
    for (const leader of leaders) this.client.unlock(leader.peer, this.id, hasRows(leader), renewing);
    this.client.unlock(undefined, this.id, false);
  }

  announceQuorum(leaders: readonly Peer[]): void {
    for (const peer of leaders) void this.client.deliver(peer, { kind: 'written', id: this.id });
  }

  reportPassed(leader: Peer, address: Address, passedMs: number): void {
    void this.client.send(leader, { kind: 'passed', address, passedMs });
  }

  disown(leaders: readonly Target[]): void {
    for (const { peer } of leaders) if (peer) void this.client.deliver(peer, { kind: 'disown', id: this.id });
  }
}
