/**
 * HOT PATH. Sends a single-key job to the key's leader, which may be this node, and handles the reply.
 *
 * ```
 *   sent to the leader
 *      ├─ replied ────────────────────────────────────────────> done
 *      ├─ declined, or too late: nothing was written ─────────> retry at the current leader
 *      ├─ rejected for lack of a quorum this node reaches ────> as declined
 *      └─ link lost, or timeout: query the outcome
 *            ├─ committed, or not run ────────────────────────> as replied, or as declined
 *            └─ unknown ──────────────────────────────────────> the next leader, marked as a retry; three runs at most
 * ```
 *
 * A retried update checks whether it has already taken effect: see `applyRetry`.
 */

import { copyOf } from '../bytes/short-bytes.js';
import { RETRY_MS } from '../executor/limits.js';
import type { Failure } from '../failure.js';
import { isReachable } from '../placement/target.js';
import { rejectsCounter } from '../quorum/counter-overflow.js';
import {
  isLeader,
  isPrimary,
  isTransientRefusal,
  leaderOf,
  stretchOf,
  unreachableQuorum,
} from '../quorum/key-placement.js';
import { isDiskFull, mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { BUFFER } from '../storage/cache/waiters.js';
import { DISK_FULL } from '../storage/replica/write-health.js';
import { type Update, withoutTtl } from '../updates/update.js';
import { highestCounter } from '../versioning/encoded.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { isCommand } from './command-list.js';
import { commandsContent } from './deferred-replies.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, changeBytes, type ForwardedReply, type Modification } from './forward-message.js';
import { completePut } from './leader-put.js';
import { LEADER_CHECK_MS, LEADER_WAIT_MS_MAX, NO_QUORUM_WAIT_MS, RESEND_MS, RESEND_MS_MAX } from './limits.js';
import type { OpenTicket, RequestOutcome } from './open-requests.js';
import { RoutedRequest } from './routed-request.js';
import { runAtLeader } from './serve.js';

/** Sends requests to other nodes. */
export interface Transport {
  readonly node: RoutingDependencies;
  /** `via` is the relay, if one is needed. */
  send(request: LeaderRequest, leader: Peer, via: Peer | undefined): void;
}

export abstract class LeaderRequest extends RoutedRequest implements Modification {
  readonly kind = 'modify';
  abstract readonly change: Update;
  /** 0 until the request first starts. */
  acceptedAt = 0;
  /** The ticket of the attempt in flight. */
  ticket: OpenTicket | undefined;
  protected readonly transport: Transport;
  protected repliedBy: Peer | undefined;
  /** Monotonic time at which the request began waiting for a leader to accept it. */
  #searchingSinceUs: number | undefined;
  /** The highest factor by which lag has lengthened the timeouts during that wait. */
  #stretch = 1;
  /** Monotonic deadline for resending. */
  #resentUntilUs: number | undefined;

  constructor(transport: Transport, address: Address) {
    super(transport.node, address);
    this.transport = transport;
  }

  /** Opens a ticket, so that a lost reply can be recovered. Call before sending. */
  track(leader: Peer, sentUs: number): void {
    if (!this.isRetry && !this.onlyReads) this.ticket = this.node.openRequests.open(leader, this.address, sentUs);
  }

  closeTicket(): void {
    if (this.ticket !== undefined) this.ticket.isClosed = true;
    this.ticket = undefined;
  }

  /** Queries the outcome of the last attempt. Calls `unknown` if it cannot be determined. */
  protected recover(unknown: () => void): void {
    const { ticket } = this;
    this.ticket = undefined;
    if (ticket === undefined) unknown();
    else
      void this.outcomeOf(ticket).then((outcome) => {
        if (outcome === 'unknown') unknown();
        else if (outcome === 'not run') this.#retryLater(LEADER_WAIT_MS_MAX, undefined, 0);
        else this.forwardReplied(ticket.leader, outcome);
      });
  }

  protected outcomeOf(ticket: OpenTicket): Promise<RequestOutcome> {
    return this.node.openRequests.outcomeOf(ticket);
  }

  override failed(peer: Peer, reason: CallError): void {
    if (reason === 'refused') this.declined();
    else this.recover(() => super.failed(peer, reason));
  }

  start(): void {
    const { address } = this;
    const { quorum } = this.node;
    const leader = leaderOf(quorum, address);
    const isHere = leader !== undefined && leader.peer === undefined;
    if (this.acceptedAt === 0) quorum.leaders.noteJob(address, false);
    this.acceptedAt ||= quorum.hybridClock.next();
    if (isHere) {
      this.runHere();
      return;
    }
    this.countInFlight(changeBytes(this.change));
    const via = leader && quorum.leaders.via(leader.id);
    if (leader?.peer === undefined || !(isReachable(leader) || via !== undefined)) {
      this.#retryLater(
        leader === undefined || unreachableQuorum(quorum, address) ? NO_QUORUM_WAIT_MS : LEADER_WAIT_MS_MAX,
      );
      return;
    }
    quorum.counters.forwarded++;
    if (!isPrimary(quorum, address)) this.sendAhead(leader.peer);
    this.transport.send(this, leader.peer, via);
  }

  /**
   * Replaces a request that had no effect with `next`, after a short delay. Returns false once `RESEND_MS_MAX` has
   * passed.
   */
  protected tryResend(next: LeaderRequest): boolean {
    const { clock, timers } = this.node.quorum.world;
    const nowUs = clock.monotonicUs();
    next.#resentUntilUs = this.#resentUntilUs ?? nowUs + RESEND_MS_MAX * 1000;
    if (nowUs > next.#resentUntilUs) return false;
    timers.after(RESEND_MS, () => next.start());
    return true;
  }

  protected runHere(): void {
    runAtLeader(this.node, this, (reply) => this.answered(reply, true));
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    const { quorum } = this.node;
    // Command replies are used only during this call, so large ones need not be copied.
    const hasCommands = isCommand(this.change);
    const isKept = body.length <= quorum.thresholds.replyObjectBytesMax || !hasCommands;
    const reply = this.readReply(peer, isKept ? copyOf(body) : body, hasCommands ? commandsContent : undefined);
    this.repliedBy = peer;
    const { object } = reply;
    const isUsable = object !== undefined && !rejectsCounter(quorum, highestCounter(object), 'a forwarded change');
    if (reply.awaitsOrigin === true) {
      this.closeTicket();
      if (isUsable) completePut(quorum, this.address, object, (failure) => this.#completed(reply, failure));
      else this.#completed(reply, { code: 'OutcomeUnknown', reason: "the leader's version of the key is invalid" });
      return;
    }
    // Merge the object now. The write may reach W replicas before this one, and the client's next plain put must
    // supersede it.
    if (isUsable && isPrimary(quorum, this.address)) quorum.replica.merge(this.address, object, BUFFER, IGNORE_RESULT);
    if (reply.failure !== undefined && mayHaveWritten(reply.failure)) this.recover(() => this.answered(reply, false));
    else {
      // Keep the ticket open if the reply must be fetched separately, because it can still be lost.
      if (reply.content?.kind !== 'handle') this.closeTicket();
      this.answered(reply, false);
    }
  }

  #completed(reply: ForwardedReply, failure: Failure | undefined): void {
    super.answered(failure === undefined ? reply : bareReply(failure), true);
  }

  protected declined(): void {
    this.closeTicket();
    this.#retryLater(LEADER_WAIT_MS_MAX);
  }

  protected override answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure?.code === 'NotLeader' && !isLeader(this.node.quorum, this.address)) this.start();
    else if (failure?.code === 'NotLeader' || (failure && !isHere && wasLate(failure))) this.declined();
    else if (failure && !isHere && isTransientRefusal(this.node.quorum, this.address, failure))
      this.#retryLater(LEADER_WAIT_MS_MAX, failure);
    else super.answered(failure && isDiskFull(failure) ? bareReply(DISK_FULL) : reply, isHere);
  }

  /** Retries after a short delay, unless the request has already been retrying for `limitMs`. */
  #retryLater(limitMs: number, refusal?: Failure, delayMs = refusal ? RETRY_MS : LEADER_CHECK_MS): void {
    const { clock, timers } = this.node.quorum.world;
    const nowUs = clock.monotonicUs();
    this.countInFlight(changeBytes(this.change));
    this.#searchingSinceUs ??= nowUs;
    this.#stretch = Math.max(this.#stretch, stretchOf(this.node.quorum, this.address, nowUs));
    if (nowUs - this.#searchingSinceUs >= this.#stretch * limitMs * 1000) this.fail(refusal);
    else timers.after(this.#stretch * delayMs, () => this.start());
  }
}

/** Updates that are in flight together may run in any order. */
export class UpdateRequest extends LeaderRequest {
  protected readonly onlyReads = false;
  readonly change: Update;

  constructor(
    transport: Transport,
    address: Address,
    change: Update,
    private readonly done: (reply: ForwardedReply) => void,
  ) {
    super(transport, address);
    this.change = this.node.features.has('relativeTtls') ? change : withoutTtl(change);
  }

  protected ended(reply: ForwardedReply): void {
    const isBusy = reply.failure?.code === 'KeyBusy';
    if (!isBusy || !this.tryResend(new UpdateRequest(this.transport, this.address, this.change, this.done)))
      this.done(reply);
  }
}

/** Whether the request's deadline passed before anything was written. */
function wasLate(failure: Failure): boolean {
  return failure.code === 'WriteQuorumNotMet' && !failure.attempted && failure.answered === 0 && failure.needed > 0;
}
