/**
 * Forwards a get or put to a coordinator (Dynamo §4.5): the first reachable node of the key's preference list. If that
 * node fails or declines, the next is tried. A receiver never forwards the request again.
 *
 * A retried operation may already have taken effect. That is harmless for a get, and for a put with a context token,
 * which replaces only what its client has seen. Any other put then fails, and its caller continues at the key's leader.
 *
 * A hedged get has two coordinators at once.
 */

import type { Failure } from '../failure.js';
import { firstReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { type Hedgeable, LATE_MIN_US } from '../quorum/hedge.js';
import { coordinatorOf, placementOf } from '../quorum/key-placement.js';
import { isDiskFull, mayHaveWritten } from '../quorum/outcome.js';
import { nextPrimary } from '../quorum/replica-choice.js';
import type { Address } from '../ring/address.js';
import { DISK_FULL } from '../storage/replica/write-health.js';
import { isPlainContext } from '../updates/set.js';
import { encodeStamp, startWindowMs } from '../wire/forward-stamp.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, encodeRequest, type ForwardedReply, type GetOrPut } from './forward-message.js';
import { PUT_DEADLINE_MS_MIN, ROUNDS_MAX } from './limits.js';
import { RoutedRequest } from './routed-request.js';
import { coordinate } from './serve.js';

export class ForwardOperation extends RoutedRequest implements Hedgeable {
  /** Set if a put has failed because it may have been written. Only the leader can tell whether to write it again. */
  mustRetryAtLeader = false;
  protected readonly onlyReads: boolean;
  readonly #done: (reply: ForwardedReply) => void;
  readonly #tried: Target[] = [];
  readonly #request: GetOrPut;
  /** Number of coordinators that have not responded yet. It is 2 for a hedged get. */
  #inFlight = 0;
  #isEnded = false;
  /** The number of passes over the list of coordinators. */
  #rounds = 1;

  constructor(node: RoutingDependencies, request: GetOrPut, done: (reply: ForwardedReply) => void) {
    super(node, request.address);
    this.onlyReads = request.kind === 'get';
    this.#request = request;
    this.#done = done;
    if (request.kind === 'put') this.countInFlight(request.written.value.length);
  }

  start(): void {
    const { quorum } = this.node;
    const faster = this.#tried.length === 0 ? fasterPrimary(quorum, this.address) : undefined;
    if (faster !== undefined && !this.onlyReads) quorum.counters.hedged_puts++;
    const target = faster ?? this.#leaseHolder() ?? this.#next();
    if (target === undefined) this.fail();
    else this.#runAt(target);
  }

  /** Like `start`, but skips this node, whose store failed before anything was written. */
  startElsewhere(storeFailure: Failure): void {
    const { targets, ownPosition } = placementOf(this.node.quorum, this.address);
    const own = targets[ownPosition];
    if (own !== undefined) this.#tried.push(own);
    this.failure = storeFailure;
    this.node.quorum.counters.run_again++;
    this.start();
  }

  /** Hedges a slow get by also sending it to another primary. The first response wins. */
  late(peer: Peer): void {
    if (this.#isEnded || this.#inFlight !== 1) return;
    // The late peer has already declined or failed, and its replacement has its own deadline.
    if (this.#tried.at(-1)?.peer !== peer) return;
    const { targets, n } = placementOf(this.node.quorum, this.address);
    const target = firstReachable(targets, n, this.#tried);
    if (target?.peer === undefined) return;
    this.runs++;
    this.node.quorum.counters.hedged_reads++;
    this.#runAt(target);
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    this.#inFlight--;
    if (!this.#isEnded) this.answered(this.readReply(peer, Buffer.from(body)), false);
  }

  override failed(peer: Peer, reason: CallError): void {
    if (--this.#inFlight === 0 && !this.#isEnded) super.failed(peer, reason);
  }

  protected declined(): void {
    this.start();
  }

  protected override answered(reply: ForwardedReply, isHere: boolean): void {
    super.answered(reply.failure && !isHere && isDiskFull(reply.failure) ? bareReply(DISK_FULL) : reply, isHere);
  }

  protected override retry(failure?: Failure): void {
    const request = this.#request;
    const doubt = this.isRetry ? this.failure : failure;
    const isPlain = request.kind === 'put' && isPlainContext(request.context) && this.node.features.has('putReceipts');
    this.mustRetryAtLeader = isPlain && doubt !== undefined && mayHaveWritten(doubt);
    if (this.mustRetryAtLeader) this.fail(doubt);
    else if (this.#inFlight === 0) super.retry(failure);
  }

  protected ended(reply: ForwardedReply): void {
    this.#isEnded = true;
    this.#done(reply);
  }

  /** A get goes to the partition's leader first, which may hold a lease. */
  #leaseHolder(): Target | undefined {
    const { quorum } = this.node;
    if (!this.onlyReads || this.#tried.length > 0 || !anyPrimaryMayCoordinate(quorum, this.address)) return undefined;
    const leader = quorum.leaders.leaderOf(placementOf(quorum, this.address));
    const peer = leader?.peer;
    return peer?.reachable() === true && peer.expectedUs(quorum.world.clock.monotonicUs()) < LATE_MIN_US
      ? leader
      : undefined;
  }

  /**
   * Returns the next coordinator to try. After a stall, all candidates may have declined the request as expired, so
   * they are retried.
   */
  #next(): Target | undefined {
    const target = coordinatorOf(this.node.quorum, this.address, this.#tried);
    if (target !== undefined || this.failure !== undefined || this.#rounds >= ROUNDS_MAX) return target;
    this.#rounds++;
    this.#tried.length = 0;
    return coordinatorOf(this.node.quorum, this.address, this.#tried);
  }

  #runAt(target: Target): void {
    this.#tried.push(target);
    if (target.peer === undefined) coordinate(this.node, this.#request, (reply) => this.answered(reply, true));
    else this.#send(target.peer);
  }

  #send(peer: Peer): void {
    const { forwarding, quorum, readBatcher } = this.node;
    const { counters, hedges, routes, world } = quorum;
    const mayHedge = anyPrimaryMayCoordinate(quorum, this.address);
    counters.forwarded++;
    this.sendAhead(peer);
    const nowUs = world.clock.monotonicUs();
    this.sentUs = nowUs;
    this.withinMs = startWindowMs(forwarding, peer, nowUs);
    if (mayHedge && !this.onlyReads && this.#rounds === 1) {
      // With a short deadline, another primary can soon take the put if this one dies.
      const delayMs = Math.ceil(hedges.delayUs(peer, nowUs) / 1000);
      this.withinMs = Math.min(Math.max(delayMs, PUT_DEADLINE_MS_MIN), forwarding.withinMs);
    }
    this.#inFlight++;
    if (this.onlyReads) readBatcher.send(this, peer, mayHedge);
    else {
      const stamp = encodeStamp({ process: forwarding.process, sentUs: nowUs, withinMs: this.withinMs });
      peer.forward(this, encodeRequest(this.#request, routes.partitionCount, stamp));
    }
    // Allow twice the hedging delay, because the coordinator must itself wait for a replica.
    if (mayHedge && this.onlyReads && this.#inFlight === 1) hedges.add(this, peer, nowUs, hedges.delayUs(peer, nowUs));
  }
}

/**
 * Whether read and write quorums overlap. Otherwise only the first primary is sure to have the client's earlier writes.
 */
function anyPrimaryMayCoordinate({ keyspaces }: QuorumDependencies, address: Address): boolean {
  const { r, w, n } = keyspaces.ofRow(address);
  return r + w > n;
}

/** If the first primary is slow, returns the primary that is expected to respond fastest. */
function fasterPrimary(node: QuorumDependencies, address: Address): Target | undefined {
  if (!anyPrimaryMayCoordinate(node, address)) return undefined;
  const placement = placementOf(node, address);
  const nowUs = node.world.clock.monotonicUs();
  const first = firstReachable(placement.targets, placement.n);
  if (first?.peer === undefined || first.peer.expectedUs(nowUs) < LATE_MIN_US) return undefined;
  return placement.targets[nextPrimary(placement, 0, nowUs)];
}
