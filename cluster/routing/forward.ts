/**
 * A get or a put that another node may have to coordinate (Dynamo §4.5): the first reachable of the key's preference list that
 * can. Where that one goes away, or can't do it, the next one is asked; a node that was asked hands it to nobody else.
 *
 * An operation that runs again may have taken effect before. What only reads does no harm. A put writes the same value once
 * more, beside or over itself.
 *
 * A write has one coordinator at a time. The next is asked only when the one before has failed and can't begin any more, so
 * that no run is left that could come after the answer, and stand above what the client writes then. Gets may have two.
 * Changes are asked of the lead of their key alone (`leader-request.ts`).
 *
 * ```
 *   a write    sent            link lost      run elsewhere
 *                |-- may be begun --·------------|
 * ```
 */

import type { Failure } from '../failure.js';
import { firstReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Hedgeable } from '../quorum/hedge.js';
import { coordinatorOf, noQuorum, placementOf } from '../quorum/key-placement.js';
import { isNothingDone, mayHaveWritten, moreTelling } from '../quorum/outcome.js';
import { highestCounter } from '../version/encoded.js';
import { MalformedFields } from '../wire/byte-fields.js';
import { encodeStamp, mayBeginForMs } from '../wire/forward-stamp.js';
import type { Peer, ReplyHandler } from '../wire/peer.js';
import { beginWithinMs, fasterPrimary, mayCoordinate } from './choice.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, decodeReply, encodeRequest, type ForwardedReply, type GetOrPut } from './forwarded.js';
import { ROUNDS_MAX, RUNS_MAX } from './limits.js';
import { sendAhead } from './send-ahead.js';
import { coordinate } from './serve.js';

export class ForwardOperation implements ReplyHandler, Hedgeable {
  readonly #routing: RoutingDependencies;
  readonly #node: QuorumDependencies;
  readonly #done: (reply: ForwardedReply) => void;
  readonly #tried: Target[] = [];
  readonly #request: GetOrPut;
  readonly #valueBytes: number;
  #sentUs = 0;
  /** How long after it was last sent the operation may begin, in ms. */
  #withinMs = 0;
  /** Coordinators that have not answered yet. There are two if the first was late with a get. */
  #underWay = 0;
  #ended = false;
  /** Coordinators that may have run the operation. */
  #runs = 0;
  /** How often all coordinators were asked. */
  #rounds = 1;
  #failure: Failure | undefined;
  constructor(routing: RoutingDependencies, request: GetOrPut, done: (reply: ForwardedReply) => void) {
    this.#routing = routing;
    this.#node = routing.quorum;
    this.#request = request;
    this.#valueBytes = request.kind === 'get' ? 0 : request.written.value.length;
    this.#done = done;
    if (request.kind !== 'get') this.#node.writes.begin(this.#valueBytes);
  }

  /** Sends the operation to its coordinator, which may be this node. Fails at once if there is none. */
  start(): void {
    const isFirst = this.#tried.length === 0;
    const faster = isFirst
      ? fasterPrimary(this.#node, placementOf(this.#node, this.#request.address), this.#request)
      : undefined;
    if (faster !== undefined && this.#request.kind === 'put') this.#node.counters.hedged_puts++;
    const target = faster ?? this.#next();
    if (target === undefined) {
      this.#fail(this.#failure ?? noQuorum(this.#node, this.#request.address, this.#request.kind === 'get'));
      return;
    }
    this.#tried.push(target);
    if (target.peer === undefined) {
      coordinate(this.#routing, this.#request, (reply) => this.#answered(reply, true));
      return;
    }
    this.#forward(target.peer);
  }

  /**
   * The next node to ask. If several nodes were frozen, all may have declined because the operation came late. They are
   * asked again.
   */
  #next(): Target | undefined {
    const target = coordinatorOf(this.#node, this.#request.address, this.#tried);
    if (target !== undefined || this.#failure !== undefined || this.#rounds >= ROUNDS_MAX) return target;
    this.#rounds++;
    this.#tried.length = 0;
    return coordinatorOf(this.#node, this.#request.address, this.#tried);
  }

  /** If the coordinator is late with a get, another primary runs it too, and the first answer counts. */
  late(peer: Peer): void {
    if (this.#ended || this.#underWay !== 1) return;
    // The first one has declined or failed meanwhile, and another was asked, with its own time.
    if (this.#tried.at(-1)?.peer !== peer) return;
    const { targets, n } = placementOf(this.#node, this.#request.address);
    const target = firstReachable(targets, n, this.#tried);
    if (target?.peer === undefined) return;
    this.#tried.push(target);
    this.#runs++;
    this.#node.counters.hedged_reads++;
    this.#forward(target.peer);
  }

  #forward(peer: Peer): void {
    const { counters, hedges, routes, world } = this.#node;
    const { forwarding } = this.#routing;
    const request = this.#request;
    counters.forwarded++;
    sendAhead(this.#node, request.address, peer);
    const nowUs = world.clock.monotonicUs();
    this.#sentUs = nowUs;
    this.#withinMs = Math.min(beginWithinMs(this.#node, request, peer, nowUs), forwarding.withinMs);
    const stamp = encodeStamp({ process: forwarding.process, sentUs: nowUs, withinMs: this.#withinMs });
    this.#underWay++;
    peer.forward(this, encodeRequest(request, routes.partitionCount, stamp));
    if (request.kind === 'get' && this.#underWay === 1 && mayCoordinate(this.#node, request)) {
      // The coordinator waits for a replica itself, so its time is longer.
      hedges.add(this, peer, nowUs, hedges.patienceUs(peer, nowUs));
    }
  }

  /** As `start`, if this node's own store has failed the operation before anything was written. */
  startElsewhere(storeFailure: Failure): void {
    const { targets, ownPlace } = placementOf(this.#node, this.#request.address);
    const own = targets[ownPlace];
    if (own !== undefined) this.#tried.push(own);
    this.#failure = storeFailure;
    this.#node.counters.run_again++;
    this.start();
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    this.#underWay--;
    if (this.#ended) return;
    let reply: ForwardedReply;
    try {
      reply = decodeReply(Buffer.from(body));
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      this.#node.world.log.error({ peer: peer.id, reason: error.message }, 'a forwarded request was answered badly');
      this.#fail({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
      return;
    }
    // Operations that are asked for from now on get higher counters than this one.
    if (reply.object !== undefined) this.#node.hybridClock.observe(highestCounter(reply.object));
    this.#answered(reply, false);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    this.#underWay--;
    if (this.#ended) return;
    if (reason !== 'refused' && this.#request.kind === 'put') {
      this.#failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
    }
    // The other coordinator that was asked has not answered yet.
    if (this.#underWay > 0) return;
    if (reason === 'refused') {
      this.start();
      return;
    }
    const { clock, timers } = this.#node.world;
    const leftMs = mayBeginForMs(clock, peer, this.#sentUs, this.#withinMs);
    // Until then the other node may still begin it. If it ran here first, the old value could be written over newer
    // ones.
    if (this.#request.kind === 'get' || leftMs <= 0) this.#startAgain();
    else timers.after(Math.ceil(leftMs) + 1, () => this.#startAgain());
  }

  putReplied(): void {
    throw new Error('a forwarded request was answered as a put');
  }

  getReplied(): void {
    throw new Error('a forwarded request was answered as a get');
  }

  #answered(reply: ForwardedReply, here: boolean): void {
    const { failure } = reply;
    // If another node reaches too few replicas, this one or the next may reach more.
    const goesOn = failure?.code === 'StoreFailed' || (failure !== undefined && !here && isNothingDone(failure));
    if (!goesOn) {
      if (failure !== undefined && this.#isInDoubt) this.#fail(failure);
      else this.#end(reply);
      return;
    }
    if (this.#underWay > 0) return;
    this.#failure = this.#failure === undefined ? failure : moreTelling(this.#failure, failure);
    this.#startAgain();
  }

  #startAgain(): void {
    this.#runs++;
    if (this.#runs >= RUNS_MAX) {
      this.#fail(this.#failure ?? noQuorum(this.#node, this.#request.address, this.#request.kind === 'get'));
      return;
    }
    this.#node.counters.run_again++;
    this.start();
  }

  /** Whether an earlier run may have taken effect. Then a last run without effect does not mean that nothing was done. */
  get #isInDoubt(): boolean {
    return this.#request.kind === 'put' && this.#failure !== undefined && mayHaveWritten(this.#failure);
  }

  #fail(last: Failure): void {
    const failure = this.#isInDoubt ? this.#failure : last;
    this.#end(bareReply(failure));
  }

  #end(reply: ForwardedReply): void {
    this.#ended = true;
    if (this.#request.kind !== 'get') this.#node.writes.end(this.#valueBytes);
    this.#done(reply);
  }
}
