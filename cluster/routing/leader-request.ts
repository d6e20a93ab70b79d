/**
 * HOT PATH. A single-key job on its way to the key's leader, which may be this node, and its reply on the way back.
 *
 * ```
 *   sent to the leader
 *      ├─ answered ───────────────────────────────────────────> done
 *      ├─ declined, or too late: nothing was done ────────────> the leader again, whoever that is by then
 *      ├─ refused for lack of a quorum that this node reaches > as declined
 *      └─ link lost, or timeout: ask for the outcome
 *            ├─ committed, or not run ────────────────────────> as answered, or as declined
 *            └─ unknown ──────────────────────────────────────> the next leader, marked `again`; three runs at most
 * ```
 *
 * A repeated update finds out whether it has taken effect: see `applyAgain`.
 */

import { copyOf } from '../bytes/short-bytes.js';
import { OBJECT_ANSWERED_MAX, RETRY_MS } from '../executor/limits.js';
import { hasReason, KEY_BUSY, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { isReachable } from '../placement/target.js';
import { refusesTime } from '../quorum/impossible-time.js';
import { isLeader, isPrimary, isTransientRefusal, leaderOf, unreachableQuorum } from '../quorum/key-placement.js';
import { lacksRoom, mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { BUFFER } from '../storage/cache/waiters.js';
import { DISK_FULL } from '../storage/replica/replica.js';
import type { Change } from '../updates/change.js';
import { highestCounter } from '../versioning/encoded.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer } from '../wire/peer.js';
import type { CallFault } from '../wire/peer-calls.js';
import { isCommand } from './command-list.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, changeBytes, type ForwardedReply, type Modification } from './forwarded.js';
import { HOPELESS_MS, LEADER_CHECK_MS, LEADER_WAIT_MS_MAX, RESEND_MS, RESEND_MS_MAX } from './limits.js';
import { areElsewhere } from './long-answers.js';
import type { OpenTicket } from './open-requests.js';
import { RoutedRequest } from './routed-request.js';
import { runAtLeader } from './serve.js';

/** What takes requests to other nodes. */
export interface Carrier {
  readonly node: RoutingDependencies;
  /** `via` is the node that relays it. */
  carry(request: LeaderRequest, leader: Peer, via: Peer | undefined): void;
}

export abstract class LeaderRequest extends RoutedRequest implements Modification {
  readonly kind = 'modify';
  abstract readonly change: Change;
  /** 0 until it is first sent. */
  asked = 0;
  /** Of the transmission that is in flight. */
  ticket: OpenTicket | undefined;
  protected readonly carrier: Carrier;
  protected repliedBy: Peer | undefined;
  /** Since when it has looked for a leader that takes it (monotonic). */
  #searchingSinceUs: number | undefined;
  /** Until when new requests are sent in its place (monotonic). */
  #resentUntilUs: number | undefined;

  constructor(carrier: Carrier, address: Address) {
    super(carrier.node, address);
    this.carrier = carrier;
  }

  /** To be called before it is sent. */
  track(leader: Peer, sentUs: number): void {
    if (!this.again && !this.onlyReads) this.ticket = this.node.openRequests.open(leader, this.address, sentUs);
  }

  protected closeTicket(): void {
    if (this.ticket !== undefined) this.ticket.isClosed = true;
    this.ticket = undefined;
  }

  /** Finds out the outcome of the last transmission. Calls `unknown` if that is not possible. */
  protected recover(unknown: () => void): void {
    const { ticket } = this;
    this.ticket = undefined;
    if (ticket === undefined) unknown();
    else
      void this.node.openRequests.outcomeOf(ticket).then((outcome) => {
        if (outcome === 'unknown') unknown();
        else if (outcome === 'not run') this.declined();
        else this.forwardReplied(ticket.leader, outcome);
      });
  }

  override failed(peer: Peer, reason: CallFault): void {
    if (reason === 'refused') this.declined();
    else this.recover(() => super.failed(peer, reason));
  }

  start(): void {
    const { address } = this;
    const { quorum } = this.node;
    const leader = leaderOf(quorum, address);
    const isHere = leader !== undefined && leader.peer === undefined;
    if (this.asked === 0 && !isHere && quorum.replica.peek(address) === undefined && isPrimary(quorum, address)) {
      // Puts of the same client may be waiting for the key to be loaded, and must be sent first.
      quorum.replica.load(address, { loaded: () => this.#startLoaded() });
      return;
    }
    if (this.asked === 0) quorum.leads.noteJob(address, false);
    this.asked ||= quorum.hybridClock.next();
    if (isHere) {
      this.runHere();
      return;
    }
    this.countInFlight(changeBytes(this.change));
    const via = leader && quorum.leads.via(leader.id);
    if (leader?.peer === undefined || !(isReachable(leader) || via !== undefined)) {
      this.#later(leader === undefined || unreachableQuorum(quorum, address) ? HOPELESS_MS : LEADER_WAIT_MS_MAX);
      return;
    }
    quorum.counters.forwarded++;
    if (!isPrimary(quorum, address)) this.sendAhead(leader.peer);
    this.carrier.carry(this, leader.peer, via);
  }

  #startLoaded(): void {
    this.asked = this.node.quorum.hybridClock.next();
    this.start();
  }

  /** For a request that has changed nothing: `next` starts a little later. False: that has been tried for long enough. */
  protected resends(next: LeaderRequest): boolean {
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
    // The answers of commands are only used during this call, so long ones need no copy.
    const isKept = body.length <= OBJECT_ANSWERED_MAX || !isCommand(this.change);
    const reply = this.readReply(peer, isKept ? copyOf(body) : body);
    this.repliedBy = peer;
    const { object } = reply;
    const isUsable = object !== undefined && !refusesTime(quorum, highestCounter(object), 'a forwarded change');
    // W other replicas may have the object before this one, and the client's next plain put must replace it.
    if (isUsable && isPrimary(quorum, this.address)) quorum.replica.merge(this.address, object, BUFFER, IGNORE_RESULT);
    if (reply.failure !== undefined && mayHaveWritten(reply.failure)) this.recover(() => this.answered(reply, false));
    else {
      // Answers that have to be fetched can still be lost.
      if (reply.previous === undefined || !isCommand(this.change) || !areElsewhere(reply.previous)) this.closeTicket();
      this.answered(reply, false);
    }
  }

  protected declined(): void {
    this.closeTicket();
    this.#later(LEADER_WAIT_MS_MAX);
  }

  protected override answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure === NOT_LEADER && !isLeader(this.node.quorum, this.address)) this.start();
    else if (failure === NOT_LEADER || (failure && !isHere && wasLate(failure))) this.declined();
    else if (failure && !isHere && isTransientRefusal(this.node.quorum, this.address, failure))
      this.#later(LEADER_WAIT_MS_MAX, failure);
    else super.answered(failure && lacksRoom(failure) ? bareReply(DISK_FULL) : reply, isHere);
  }

  /** Tries again shortly, unless it has done so for `limitMs`. */
  #later(limitMs: number, refusal?: Failure): void {
    const { clock, timers } = this.node.quorum.world;
    const nowUs = clock.monotonicUs();
    this.countInFlight(changeBytes(this.change));
    this.#searchingSinceUs ??= nowUs;
    if (nowUs - this.#searchingSinceUs >= limitMs * 1000) this.fail(refusal);
    else timers.after(refusal === undefined ? LEADER_CHECK_MS : RETRY_MS, () => this.start());
  }
}

/** Updates that are in flight together may run in any order. */
export class UpdateRequest extends LeaderRequest {
  protected readonly onlyReads = false;

  constructor(
    carrier: Carrier,
    address: Address,
    readonly change: Change,
    private readonly done: (reply: ForwardedReply) => void,
  ) {
    super(carrier, address);
  }

  protected ended(reply: ForwardedReply): void {
    const isBusy = hasReason(reply.failure, KEY_BUSY);
    if (!isBusy || !this.resends(new UpdateRequest(this.carrier, this.address, this.change, this.done)))
      this.done(reply);
  }
}

/** Whether its deadline passed before anything was written. */
function wasLate(failure: Failure): boolean {
  return failure.code === 'WriteQuorumNotMet' && !failure.attempted && failure.answered === 0 && failure.needed > 0;
}
