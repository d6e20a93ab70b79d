/**
 * HOT PATH. A single-key job on its way to the key's leader, which may be this node, and its reply on the way back.
 *
 * ```
 *   sent to the leader
 *      ├─ answered ───────────────────────────────────────────> done
 *      ├─ declined, or too late: nothing was done ────────────> the leader again, whoever that is by then
 *      └─ link lost, or timeout: the leader may have run it ──> the next leader, marked `again`; three runs at most
 * ```
 *
 * The next leader is only asked once the previous one can no longer start the job. A repeated update finds out whether it has taken
 * effect: see `applyAgain`.
 */

import { OBJECT_ANSWERED_MAX } from '../executor/limits.js';
import { hasReason, KEY_BUSY, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { BUFFER } from '../memory/waiters.js';
import { isReachable } from '../placement/target.js';
import { refusesTime } from '../quorum/impossible-time.js';
import { isLeader, isPrimary, leaderOf, noQuorum, unreachableQuorum } from '../quorum/key-placement.js';
import { isNothingDone, lacksRoom, mayHaveWritten, moreTelling } from '../quorum/outcome.js';
import { DISK_FULL } from '../replica/replica.js';
import type { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import { highestCounter } from '../version/encoded.js';
import { MalformedFields } from '../wire/byte-fields.js';
import { mayBeginForMs } from '../wire/forward-stamp.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer, ReplyHandler } from '../wire/peer.js';
import { isCommand } from './command-list.js';
import type { RoutingDependencies } from './dependencies.js';
import type { ForwardedReply, Modification } from './forwarded.js';
import { bareReply, changeBytes, decodeReply } from './forwarded.js';
import { HOPELESS_MS, LEADER_CHECK_MS, LEADER_WAIT_MS_MAX, RESEND_MS, RESEND_MS_MAX, RUNS_MAX } from './limits.js';
import { sendAhead } from './send-ahead.js';
import { runAtLeader } from './serve.js';

/** What takes requests to other nodes. */
export interface Carrier {
  readonly node: RoutingDependencies;
  /** `via` is the node that relays it. */
  carry(request: LeaderRequest, leader: Peer, via: Peer | undefined): void;
}

export abstract class LeaderRequest implements Modification, ReplyHandler {
  readonly kind = 'modify';
  readonly address: Address;
  abstract readonly change: Change;
  /** 0 until it is first sent. */
  asked = 0;
  again = false;
  /** When it was last sent (monotonic). */
  sentUs = 0;
  protected readonly carrier: Carrier;
  /** The bytes with which it counts among the writes in flight; -1 while it has not left this node. */
  #countedBytes = -1;
  /** Since when it has looked for a leader that takes it (monotonic). */
  #searchingSinceUs: number | undefined;
  /** How many leaders may have run it. */
  #runs = 0;
  /** Until when new requests are sent in its place (monotonic). */
  #resentUntilUs: number | undefined;
  #failure: Failure | undefined;

  constructor(carrier: Carrier, address: Address) {
    this.carrier = carrier;
    this.address = address;
  }

  /** Whether it changes nothing, and so can simply run again. */
  protected abstract readonly onlyReads: boolean;

  /** Is called once. */
  protected abstract ended(reply: ForwardedReply): void;

  start(): void {
    const { address } = this;
    const { quorum } = this.carrier.node;
    const leader = leaderOf(quorum, address);
    const isHere = leader !== undefined && leader.peer === undefined;
    if (this.asked === 0 && !isHere && quorum.replica.peek(address) === undefined && isPrimary(quorum, address)) {
      // Puts of the same client may be waiting for the key to be loaded, and must be sent first.
      quorum.replica.load(address, { loaded: () => this.#startLoaded() });
      return;
    }
    this.asked ||= quorum.hybridClock.next();
    if (isHere) {
      this.runHere();
      return;
    }
    this.#count();
    const via = leader && quorum.leads.via(leader.id);
    if (leader?.peer === undefined || !(isReachable(leader) || via !== undefined)) {
      this.#later(leader === undefined || unreachableQuorum(quorum, address) ? HOPELESS_MS : LEADER_WAIT_MS_MAX);
      return;
    }
    quorum.counters.forwarded++;
    if (!isPrimary(quorum, address)) sendAhead(quorum, address, leader.peer);
    this.carrier.carry(this, leader.peer, via);
  }

  #startLoaded(): void {
    this.asked = this.carrier.node.quorum.hybridClock.next();
    this.start();
  }

  /** For a request that has changed nothing: `next` starts a little later. False: that has been tried for long enough. */
  protected resends(next: LeaderRequest): boolean {
    const { clock, timers } = this.carrier.node.quorum.world;
    const nowUs = clock.monotonicUs();
    next.#resentUntilUs = this.#resentUntilUs ?? nowUs + RESEND_MS_MAX * 1000;
    if (nowUs > next.#resentUntilUs) return false;
    timers.after(RESEND_MS, () => next.start());
    return true;
  }

  protected runHere(): void {
    runAtLeader(this.carrier.node, this, (reply) => this.answered(reply, true));
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    const { quorum } = this.carrier.node;
    // The answers of commands are only used during this call, so long ones need no copy.
    const isKept = body.length <= OBJECT_ANSWERED_MAX || !isCommand(this.change);
    let reply: ForwardedReply;
    try {
      reply = decodeReply(isKept ? Buffer.from(body) : body);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      quorum.world.log.error({ peer: peer.id, reason: error.message }, 'a forwarded request was answered badly');
      this.#fail({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
      return;
    }
    const { object } = reply;
    if (object !== undefined) {
      const counter = highestCounter(object);
      quorum.hybridClock.observe(counter);
      // W other replicas may have the object before this one, and the client's next plain put must replace it.
      if (!refusesTime(quorum, counter, 'a forwarded change') && isPrimary(quorum, this.address)) {
        quorum.replica.merge(this.address, object, BUFFER, IGNORE_RESULT);
      }
    }
    this.answered(reply, false);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    if (reason === 'refused') {
      this.#later(LEADER_WAIT_MS_MAX);
      return;
    }
    if (this.onlyReads) {
      this.#retry(false);
      return;
    }
    this.#failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
    const { forwarding, quorum } = this.carrier.node;
    // Until then the other node may still start it, and write an old value over newer ones.
    const leftMs = mayBeginForMs(quorum.world.clock, peer, this.sentUs, forwarding.withinMs);
    if (leftMs <= 0) this.#retry(true);
    else quorum.world.timers.after(Math.ceil(leftMs) + 1, () => this.#retry(true));
  }

  putReplied(): void {
    throw new Error('a forwarded request was answered as a put');
  }

  getReplied(): void {
    throw new Error('a forwarded request was answered as a get');
  }

  protected answered(reply: ForwardedReply, isHere: boolean): void {
    const failure = reply.failure && lacksRoom(reply.failure) ? DISK_FULL : reply.failure;
    if (failure === undefined) this.#end(reply);
    else if (failure === NOT_LEADER && !isLeader(this.carrier.node.quorum, this.address)) this.start();
    else if (failure === NOT_LEADER || (!isHere && wasLate(failure))) this.#later(LEADER_WAIT_MS_MAX);
    else if (failure.code === 'StoreFailed' || (!isHere && isNothingDone(failure))) {
      // A leader whose store fails steps back.
      this.#failure = this.#failure === undefined ? failure : moreTelling(this.#failure, failure);
      this.#retry(!isNothingDone(failure));
    } else this.#fail(failure);
  }

  /** Tries again shortly, unless it has done so for `limitMs`. */
  #later(limitMs: number): void {
    const { clock, timers } = this.carrier.node.quorum.world;
    const nowUs = clock.monotonicUs();
    this.#count();
    this.#searchingSinceUs ??= nowUs;
    if (nowUs - this.#searchingSinceUs >= limitMs * 1000) this.#giveUp();
    else timers.after(LEADER_CHECK_MS, () => this.start());
  }

  #retry(mayHaveRun: boolean): void {
    if (++this.#runs >= RUNS_MAX) {
      this.#giveUp();
      return;
    }
    this.again ||= mayHaveRun && !this.onlyReads;
    this.carrier.node.quorum.counters.run_again++;
    this.start();
  }

  #giveUp(): void {
    this.#fail(this.#failure ?? noQuorum(this.carrier.node.quorum, this.address, this.onlyReads));
  }

  /** If an earlier run may have taken effect, a last run without effect does not prove that nothing was written. */
  #fail(last: Failure): void {
    const earlier = this.#failure;
    this.#end(bareReply(!this.onlyReads && earlier !== undefined && mayHaveWritten(earlier) ? earlier : last));
  }

  #count(): void {
    if (this.#countedBytes >= 0) return;
    this.#countedBytes = changeBytes(this.change);
    this.carrier.node.quorum.writes.begin(this.#countedBytes);
  }

  #end(reply: ForwardedReply): void {
    if (this.#countedBytes >= 0) this.carrier.node.quorum.writes.end(this.#countedBytes);
    this.ended(reply);
  }
}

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
