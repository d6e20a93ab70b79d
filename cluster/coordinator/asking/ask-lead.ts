/**
 * A change that this node's client has asked for, or an older node, and that the lead of the key runs (`leads.ts`). It is asked of nobody else: another
 * node would change the key at the same time.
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
import type { Failure } from '../../failure.js';
import { highestCounter } from '../../version/encoded.js';
import { MalformedFields } from '../../wire/byte-fields.js';
import type { Peer, ReplyHandler } from '../../wire/peer.js';
import { VERSION_MIN } from '../../wire/versions.js';
import { isCommand } from '../changes/command.js';
import { coordinate, leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { Keys } from '../keys.js';
import { NOT_LEAD } from '../leading/asked.js';
import { HOPELESS_MS, LEAD_LOOK_MS, LEAD_MS_MAX } from '../leading/limits.js';
import { forwardThrough } from '../leading/relay.js';
import { RUNS_MAX } from '../limits.js';
import { isNothingDone, lacksRoom, mayHaveWritten, moreTelling } from '../outcome.js';
import { countReachable, isReachable } from '../target.js';
import { encodeStamp, mayBeginForMs } from './forward-stamp.js';
import { decodeReply, encodeRequest, type ForwardedReply, isKnownTo, type Modification } from './forwarded.js';
import { changeInTurn } from './in-turn.js';
import { sendAhead } from './send-ahead.js';

const OLDER: Failure = { code: 'Refused', reason: 'the node that coordinates this key runs an older version' };

export class AskLead implements ReplyHandler {
  readonly #node: Coordination;
  readonly #done: (reply: ForwardedReply) => void;
  readonly #onlyReads: boolean;
  readonly #valueBytes: number;
  #request: Modification;
  #sentUs = 0;
  /** Since when it has looked for a lead that takes it (monotonic). */
  #soughtUs: number | undefined;
  /** How many leads may have run it. */
  #runs = 0;
  #failure: Failure | undefined;
  /** Gives those of a new session, for a change that its lead has no room for. */
  #newKeys: (() => Keys) | undefined;

  constructor(node: Coordination, request: Modification, newKeys: () => Keys, done: (reply: ForwardedReply) => void) {
    const { change } = request;
    this.#node = node;
    this.#request = request;
    this.#newKeys = newKeys;
    this.#done = done;
    this.#onlyReads = change.kind === 'operate' && change.onlyReads === true;
    this.#valueBytes = 'value' in change ? change.value.length : 'args' in change ? change.args.length : 0;
    node.writes.begin(this.#valueBytes);
  }

  /** Asks the lead, which may be this node, now or as soon as there is one. */
  start(): void {
    const node = this.#node;
    const lead = leadOf(node, this.#request.address);
    if (lead === undefined || !(isReachable(lead) || node.leads.via(lead.id) !== undefined)) {
      this.#later(lead === undefined || this.#isHopeless() ? HOPELESS_MS : LEAD_MS_MAX);
    } else if (lead.peer === undefined) coordinate(node, this.#request, (reply) => this.#answered(reply, true));
    else if (isKnownTo(lead.peer.version() ?? VERSION_MIN, this.#request)) this.#ask(lead.peer);
    else this.#fail(OLDER);
  }

  /** As `start`, if this node leads the key, and its own store has failed before anything was written. */
  startElsewhere(storeFailure: Failure): void {
    this.#failure = storeFailure;
    if (this.#runsInTurn(storeFailure)) return;
    this.#node.counters.run_again++;
    this.start();
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    let reply: ForwardedReply;
    try {
      // Answers of commands may be long, and are used during this call.
      reply = decodeReply(isCommand(this.#request.change) ? body : Buffer.from(body));
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      this.#node.world.log.error({ peer: peer.id, reason: error.message }, 'a forwarded request was answered badly');
      this.#fail({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
      return;
    }
    // Operations that are asked for from now on get higher counters.
    if (reply.object !== undefined) this.#node.hybridClock.observe(highestCounter(reply.object));
    const isLeft = this.#request.seen !== undefined && reply.applied && reply.isWritten !== true;
    this.#answered(isLeft ? { ...reply, holder: peer.id } : reply, false);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    if (reason === 'refused') {
      this.#later(LEAD_MS_MAX);
      return;
    }
    if (this.#onlyReads) {
      this.#startAgain(false);
      return;
    }
    this.#failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
    const { forwarding, world } = this.#node;
    // Until then the other node may still begin it. If it ran elsewhere first, the old value could be written over newer ones.
    const leftMs = mayBeginForMs(world.clock, peer, this.#sentUs, forwarding.withinMs);
    if (leftMs <= 0) this.#startAgain(true);
    else world.timers.after(Math.ceil(leftMs) + 1, () => this.#startAgain(true));
  }

  putReplied(): void {
    throw new Error('a forwarded request was answered as a put');
  }

  getReplied(): void {
    throw new Error('a forwarded request was answered as a get');
  }

  #ask(peer: Peer): void {
    const { counters, forwarding, leads, routes, world } = this.#node;
    counters.forwarded++;
    sendAhead(this.#node, this.#request.address, peer);
    this.#sentUs = world.clock.monotonicUs();
    const stamp = encodeStamp({ process: forwarding.process, sentUs: this.#sentUs, withinMs: forwarding.withinMs });
    const via = leads.via(peer.id);
    if (via === undefined) {
      peer.forward(this, encodeRequest(this.#request, routes.partitionCount, stamp));
      return;
    }
    // Who passes it on is not who has seen something of the key.
    this.#request = { ...this.#request, seen: undefined };
    void forwardThrough(via, peer.id, encodeRequest(this.#request, routes.partitionCount, stamp)).then((reply) => {
      if (typeof reply === 'string') this.failed(peer, reply);
      else this.forwardReplied(peer, reply);
    });
  }

  /** Asks once more a little later, unless that has gone on for so long already. */
  #later(mostMs: number): void {
    const { clock, timers } = this.#node.world;
    const nowUs = clock.monotonicUs();
    this.#soughtUs ??= nowUs;
    if (nowUs - this.#soughtUs >= mostMs * 1000) this.#fail(this.#failure ?? this.#nobody());
    else timers.after(LEAD_LOOK_MS, () => this.start());
  }

  /** Whether fewer nodes can be reached than a write takes. */
  #isHopeless(): boolean {
    const { keyspaces, routes } = this.#node;
    const { address } = this.#request;
    const keyspace = keyspaces.ofRow(address);
    const { n, targets } = routes.placement(address.partition, keyspace.n);
    return countReachable(targets, 0, keyspace.sloppy ? targets.length : n) < Math.min(keyspace.w, n);
  }

  #answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure === NOT_LEAD || (!isHere && wasLate(failure))) {
      this.#later(LEAD_MS_MAX);
      return;
    }
    if (this.#runsInTurn(failure)) return;
    // A lead whose store fails leaves its place to others.
    const goesOn = failure?.code === 'StoreFailed' || (failure !== undefined && !isHere && isNothingDone(failure));
    if (goesOn) {
      this.#failure = this.#failure === undefined ? failure : moreTelling(this.#failure, failure);
      this.#startAgain(!isNothingDone(failure));
    } else if (failure !== undefined) this.#fail(failure);
    else this.#end(reply);
  }

  /** `mayHaveRun`: the lead before may have changed something. */
  #startAgain(mayHaveRun: boolean): void {
    if (++this.#runs >= RUNS_MAX) {
      this.#fail(this.#failure ?? this.#nobody());
      return;
    }
    const again = this.#request.again || (mayHaveRun && !this.#onlyReads);
    this.#request = { ...this.#request, again, seen: undefined };
    this.#node.counters.run_again++;
    this.start();
  }

  /** Whether the lead has no room for the change, which then runs in its turn all the same. That is tried once. */
  #runsInTurn(failure: Failure | undefined): boolean {
    const newKeys = this.#newKeys;
    if (newKeys === undefined || failure === undefined || !lacksRoom(failure) || this.#request.again) return false;
    this.#newKeys = undefined;
    changeInTurn(this.#node, newKeys(), this.#request, (reply) => this.#answered(reply, false));
    return true;
  }

  #nobody(): Failure {
    const { keyspaces, routes } = this.#node;
    const { address } = this.#request;
    const { n: nodes, r, w } = keyspaces.ofRow(address);
    const { n } = routes.placement(address.partition, nodes);
    return this.#onlyReads
      ? { code: 'ReadQuorumNotMet', answered: 0, needed: Math.min(r, n) }
      : { code: 'WriteQuorumNotMet', answered: 0, needed: Math.min(w, n), attempted: false };
  }

  /** An earlier run may have taken effect. Then a last run without effect does not mean that nothing was done. */
  #fail(last: Failure): void {
    const isInDoubt = !this.#onlyReads && this.#failure !== undefined && mayHaveWritten(this.#failure);
    const failure = isInDoubt ? this.#failure : last;
    this.#end({ failure, applied: false, previous: undefined, object: undefined });
  }

  #end(reply: ForwardedReply): void {
    this.#node.writes.end(this.#valueBytes);
    this.#done(reply);
  }
}

/** Whether its time was over before anything was written. */
function wasLate(failure: Failure | undefined): boolean {
  return failure?.code === 'WriteQuorumNotMet' && !failure.attempted && failure.answered === 0 && failure.needed > 0;
}
