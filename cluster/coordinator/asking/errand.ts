/**
 * HOT PATH. A change on its way to the lead of its key, which may be this node, and back. It is asked of nobody else: another node would change the
 * key at the same time.
 *
 * ```
 *   asked of the lead
 *      ├─ answered ──────────────────────────────────────────────> done
 *      ├─ declined, or too late: nothing was done ───────────────> the lead once more, whoever that is by then
 *      └─ link lost, or no answer: the lead may have run it ─────> the next lead, as a change that runs again; three runs at most
 * ```
 *
 * The next one is asked only when the one before can't begin any more. A change that runs again finds out whether it has taken effect: see
 * `applyAgain`.
 */
import assert from 'node:assert/strict';
import type { Failure } from '../../failure.js';
import { countReachable, isReachable } from '../../placement/target.js';
import { refusesTime } from '../../quorum/impossible-time.js';
import { isNothingDone, lacksRoom, mayHaveWritten, moreTelling } from '../../quorum/outcome.js';
import { BUFFER } from '../../replica/replica.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import { clockEntries, highestCounter } from '../../version/encoded.js';
import { MalformedFields } from '../../wire/byte-fields.js';
import { mayBeginForMs } from '../../wire/forward-stamp.js';
import { IGNORE_RESULT } from '../../wire/ignore-result.js';
import type { Peer, ReplyHandler } from '../../wire/peer.js';
import type { Change } from '../changes/change.js';
import { isCommand } from '../changes/command.js';
import { ASK_AGAIN_MS, ASK_AGAIN_MS_MAX, OBJECT_ANSWERED_MAX } from '../collections/limits.js';
import { coordinate, isLead, isPrimary, leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { Keys } from '../keys.js';
import { NOT_LEAD } from '../leading/asked.js';
import { HOPELESS_MS, LEAD_LOOK_MS, LEAD_MS_MAX } from '../leading/limits.js';
import { isOpening } from '../leading/runs-turns.js';
import { RUNS_MAX } from '../limits.js';
import { changeAsTransaction } from './as-transaction.js';
import { bareReply, changeBytes, decodeReply, type ForwardedReply, type Modification } from './forwarded.js';
import { sendAhead } from './send-ahead.js';

/** What takes errands to other nodes. */
export interface Carrier {
  readonly node: Coordination;
  /** Gives those of a new session. */
  newKeys(): Keys;
  /** Has the errand travel, and sets its `frame`. `via`: the node that passes it on. */
  carry(errand: Errand, lead: Peer, via: Peer | undefined): void;
}

/** Errands that travel together. Each tells it once how it has fared. */
export interface Frame {
  /** Monotonic. */
  readonly sentUs: number;
  /** `left`: what only the lead has so far, and this node is to write to the other replicas. */
  answered(left?: LeftRow): void;
}

export interface LeftRow {
  readonly errand: Errand;
  readonly reply: ForwardedReply;
  readonly object: ObjectBytes;
}

export abstract class Errand implements Modification, ReplyHandler {
  readonly kind = 'modify';
  readonly address: Address;
  abstract readonly change: Change;
  /** 0 until it sets out. */
  asked = 0;
  again = false;
  seen: Buffer | undefined = undefined;
  /** While another node has it. */
  frame: Frame | undefined = undefined;
  protected readonly road: Carrier;
  /** With how many bytes it counts among the writes under way; -1: it does not, as it has not left this node. */
  #countedBytes = -1;
  /** Since when it has looked for a lead that takes it (monotonic). */
  #soughtUs: number | undefined;
  /** How many leads may have run it. */
  #runs = 0;
  /** Until when others are sent in its place (monotonic). Undefined: it is the first. */
  #resentUntilUs: number | undefined;
  #failure: Failure | undefined;
  #hasRunInTurn = false;

  constructor(road: Carrier, address: Address) {
    this.road = road;
    this.address = address;
  }

  /** Whether it never changes anything, and so can run again. */
  protected abstract readonly onlyReads: boolean;
  /** Called once. */
  protected abstract ended(reply: ForwardedReply): void;

  start(): void {
    const { address } = this;
    const { node } = this.road;
    const lead = leadOf(node, address);
    const isHere = lead !== undefined && lead.peer === undefined;
    if (this.asked === 0) {
      if (!isHere && node.replica.peek(address) === undefined && isPrimary(node, address)) {
        this.#startLoaded();
        return;
      }
      this.asked = node.hybridClock.next();
    }
    if (isHere) {
      this.runHere();
      return;
    }
    this.#count();
    const via = lead && node.leads.via(lead.id);
    if (lead?.peer === undefined || !(isReachable(lead) || via !== undefined)) {
      this.#later(lead === undefined || this.#isHopeless() ? HOPELESS_MS : LEAD_MS_MAX);
    } else this.#ask(lead.peer, via);
  }

  /** Puts of the same client may still wait for the key to be loaded. They must be sent first. */
  #startLoaded(): void {
    const { hybridClock, replica } = this.road.node;
    const loaded = (): void => {
      this.asked = hybridClock.next();
      this.start();
    };
    replica.load(this.address, { loaded });
  }

  /** For what has changed nothing: `next` sets out a little later. False: that has been tried for long enough. */
  protected sendsInItsPlace(next: Errand): boolean {
    const { clock, timers } = this.road.node.world;
    const nowUs = clock.monotonicUs();
    next.#resentUntilUs = this.#resentUntilUs ?? nowUs + ASK_AGAIN_MS_MAX * 1000;
    if (nowUs > next.#resentUntilUs) return false;
    timers.after(ASK_AGAIN_MS, () => next.start());
    return true;
  }

  protected runHere(): void {
    coordinate(this.road.node, this, (reply) => this.answered(reply, true));
  }

  #ask(lead: Peer, via: Peer | undefined): void {
    const { address } = this;
    const { node } = this.road;
    const { counters, replica } = node;
    counters.forwarded++;
    this.seen = undefined;
    if (!isPrimary(node, address)) sendAhead(node, address, lead);
    // Who passes it on is not who has seen something of the key. And this node must be able to write the result to the replicas.
    else if (via === undefined && this.#runs === 0 && !this.again && replica.takesAtOnce) {
      const local = replica.serves(address.partition) ? replica.peek(address) : undefined;
      if (local !== undefined) this.seen = clockEntries(local);
    }
    this.road.carry(this, lead, via);
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    const { node } = this.road;
    const frame = this.#leaveFrame();
    // Long answers of commands are used during this call.
    const isKept = body.length <= OBJECT_ANSWERED_MAX || !isCommand(this.change);
    let reply: ForwardedReply;
    try {
      reply = decodeReply(isKept ? Buffer.from(body) : body);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      node.world.log.error({ peer: peer.id, reason: error.message }, 'a forwarded request was answered badly');
      frame.answered();
      this.#fail({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
      return;
    }
    const isLeft = this.seen !== undefined && reply.applied && reply.isWritten !== true;
    if (isLeft && !isKept) reply = decodeReply(Buffer.from(body));
    const object = this.#sound(reply.object);
    if (isLeft && object !== undefined) {
      frame.answered({ errand: this, reply, object });
      return;
    }
    frame.answered();
    // W other nodes may hold it before it arrives here, and the next plain put of its client must replace it.
    if (object !== undefined && isPrimary(node, this.address))
      node.replica.merge(this.address, object, BUFFER, IGNORE_RESULT);
    this.answered(reply, false);
  }

  #leaveFrame(): Frame {
    const { frame } = this;
    assert(frame !== undefined, 'an errand is answered twice');
    this.frame = undefined;
    return frame;
  }

  /** The object of a reply, unless it comes from the future. What is asked for from now on gets higher counters. */
  #sound(object: ObjectBytes | undefined): ObjectBytes | undefined {
    if (object === undefined) return undefined;
    const { node } = this.road;
    const counter = highestCounter(object);
    node.hybridClock.observe(counter);
    return refusesTime(node, counter, 'a forwarded change') ? undefined : object;
  }

  /** This node has written what the lead had left to it. */
  replicated(reply: ForwardedReply, failure: Failure | undefined): void {
    if (failure === undefined) {
      this.#end(reply);
      return;
    }
    // Whatever has failed here, the change has taken effect there.
    const needed = this.road.node.keyspaces.ofRow(this.address).w;
    this.#end(bareReply({ code: 'WriteQuorumNotMet', answered: 1, needed, attempted: true }));
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    const frame = this.#leaveFrame();
    frame.answered();
    if (reason === 'refused') {
      this.#later(LEAD_MS_MAX);
      return;
    }
    if (this.onlyReads) {
      this.#startAgain(false);
      return;
    }
    this.#failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
    const { forwarding, world } = this.road.node;
    // Until then the other node may still begin it. If it ran elsewhere first, the old value could be written over newer ones.
    const leftMs = mayBeginForMs(world.clock, peer, frame.sentUs, forwarding.withinMs);
    if (leftMs <= 0) this.#startAgain(true);
    else world.timers.after(Math.ceil(leftMs) + 1, () => this.#startAgain(true));
  }

  putReplied(): void {
    throw new Error('a forwarded request was answered as a put');
  }

  getReplied(): void {
    throw new Error('a forwarded request was answered as a get');
  }

  protected answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure === undefined) this.#end(reply);
    else if (failure === NOT_LEAD && !isLead(this.road.node, this.address)) this.start();
    else if (failure === NOT_LEAD || (!isHere && wasLate(failure))) this.#later(LEAD_MS_MAX);
    else if (lacksRoom(failure) && !this.again && !this.#hasRunInTurn) this.#runInTurn(failure, isHere);
    else if (failure.code === 'StoreFailed' || (!isHere && isNothingDone(failure))) {
      // A lead whose store fails leaves its place to others.
      this.#failure = this.#failure === undefined ? failure : moreTelling(this.#failure, failure);
      this.#startAgain(!isNothingDone(failure));
    } else this.#fail(failure);
  }

  /** Asks once more a little later, unless that has gone on for so long already. */
  #later(mostMs: number): void {
    const { clock, timers } = this.road.node.world;
    const nowUs = clock.monotonicUs();
    this.#count();
    this.#soughtUs ??= nowUs;
    if (nowUs - this.#soughtUs >= mostMs * 1000) this.#fail(this.#failure ?? this.#nobody());
    else timers.after(LEAD_LOOK_MS, () => this.start());
  }

  /** Whether fewer nodes can be reached than a write takes. */
  #isHopeless(): boolean {
    const { keyspaces, routes } = this.road.node;
    const keyspace = keyspaces.ofRow(this.address);
    const { n, targets } = routes.placement(this.address.partition, keyspace.n);
    return countReachable(targets, 0, keyspace.sloppy ? targets.length : n) < Math.min(keyspace.w, n);
  }

  /** `mayHaveRun`: the lead before may have changed something. */
  #startAgain(mayHaveRun: boolean): void {
    if (++this.#runs >= RUNS_MAX) {
      this.#fail(this.#failure ?? this.#nobody());
      return;
    }
    this.again ||= mayHaveRun && !this.onlyReads;
    this.road.node.counters.run_again++;
    this.start();
  }

  /** The lead has no room for the change, which runs in its turn all the same. */
  #runInTurn(failure: Failure, isHere: boolean): void {
    if (isHere) this.#failure ??= failure;
    this.#hasRunInTurn = true;
    this.#count();
    changeAsTransaction(this.road.node, this.road.newKeys(), this, (reply) => this.answered(reply, false));
  }

  #nobody(): Failure {
    const { keyspaces, routes } = this.road.node;
    const { n: nodes, r, w } = keyspaces.ofRow(this.address);
    const { n } = routes.placement(this.address.partition, nodes);
    return this.onlyReads
      ? { code: 'ReadQuorumNotMet', answered: 0, needed: Math.min(r, n) }
      : { code: 'WriteQuorumNotMet', answered: 0, needed: Math.min(w, n), attempted: false };
  }

  /** An earlier run may have taken effect. Then a last run without effect does not mean that nothing was done. */
  #fail(last: Failure): void {
    const earlier = this.#failure;
    this.#end(bareReply(!this.onlyReads && earlier !== undefined && mayHaveWritten(earlier) ? earlier : last));
  }

  #count(): void {
    if (this.#countedBytes >= 0) return;
    this.#countedBytes = changeBytes(this.change);
    this.road.node.writes.begin(this.#countedBytes);
  }

  #end(reply: ForwardedReply): void {
    if (this.#countedBytes >= 0) this.road.node.writes.end(this.#countedBytes);
    this.ended(reply);
  }
}

export class ChangeErrand extends Errand {
  readonly change: Change;
  protected readonly onlyReads = false;
  readonly #done: (reply: ForwardedReply) => void;

  constructor(road: Carrier, address: Address, change: Change, done: (reply: ForwardedReply) => void) {
    super(road, address);
    this.change = change;
    this.#done = done;
  }

  protected ended(reply: ForwardedReply): void {
    const next = isOpening(reply.failure) && new ChangeErrand(this.road, this.address, this.change, this.#done);
    if (!next || !this.sendsInItsPlace(next)) this.#done(reply);
  }
}

/** Whether its time was over before anything was written. */
function wasLate(failure: Failure): boolean {
  return failure.code === 'WriteQuorumNotMet' && !failure.attempted && failure.answered === 0 && failure.needed > 0;
}
