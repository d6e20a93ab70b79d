import { MalformedFields } from '../bytes/byte-fields.js';
import type { Failure } from '../failure.js';
import { mayBeReaped } from '../quorum/fallbacks.js';
import { noQuorum, placementOf } from '../quorum/key-placement.js';
import { isRetryable, mayHaveWritten, moreInformative } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { BUFFER } from '../storage/replica/replica.js';
import { highestCounter, objectLength } from '../versioning/encoded.js';
import { startWindowLeftMs } from '../wire/forward-stamp.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer, QueryHandler } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, type ContentReader, decodeReply, type ForwardedReply } from './forward-message.js';
import { LEADER_CHECK_MS, RUNS_MAX } from './limits.js';

export abstract class RoutedRequest implements QueryHandler {
  /** Monotonic time of the last send. The receiver may start the request until `withinMs` after it. */
  sentUs = 0;
  withinMs: number;
  /** How many nodes may have run the request, and the most informative of their failures. */
  protected runs = 0;
  protected failure: Failure | undefined;
  /** Bytes charged against the in-flight write limit, or -1 if not charged. */
  #countedBytes = -1;

  constructor(
    protected readonly node: RoutingDependencies,
    readonly address: Address,
  ) {
    this.withinMs = node.forwarding.withinMs;
  }

  /** Whether the request is read-only, and therefore safe to retry. */
  protected abstract readonly onlyReads: boolean;

  /** Runs the request locally, or forwards it. */
  abstract start(): void;

  abstract forwardReplied(peer: Peer, body: Buffer): void;

  /** Called when the receiver declined the request without running it. */
  protected abstract declined(): void;

  /** Called exactly once, with the final result. */
  protected abstract ended(reply: ForwardedReply): void;

  failed(peer: Peer, reason: CallError): void {
    if (reason === 'refused') this.declined();
    else if (this.onlyReads) this.retry();
    else {
      this.failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
      this.#retryWhenGone(peer);
    }
  }

  /** Retries once the peer cannot start the last attempt any more: it is too late, or no node reaches the peer. */
  #retryWhenGone(peer: Peer): void {
    const { leaders, world } = this.node.quorum;
    const isGone = !peer.reachable() && peer.wasReset && leaders.isIneligible(peer.id);
    if (isGone || startWindowLeftMs(world.clock, peer, this.sentUs, this.withinMs) <= 0) this.retry();
    else world.timers.after(LEADER_CHECK_MS, () => this.#retryWhenGone(peer));
  }

  /** Whether an earlier run may have written something. */
  get isRetry(): boolean {
    return this.failure !== undefined && mayHaveWritten(this.failure) && !this.onlyReads;
  }

  /** The result references `body` without copying. A malformed reply leaves the outcome unknown. */
  protected readReply(peer: Peer, body: Buffer, contentOf?: ContentReader): ForwardedReply {
    const { hybridClock, world } = this.node.quorum;
    try {
      const reply = decodeReply(body, contentOf);
      // Later requests must get higher counters than this one.
      if (reply.object !== undefined) hybridClock.observe(highestCounter(reply.object));
      return reply;
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      world.log.error({ peer: peer.id, reason: error.message }, 'malformed reply to a forwarded request');
      return bareReply({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
    }
  }

  protected answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure === undefined) this.#end(reply);
    // The next node may have a working store, or reach more replicas.
    else if (failure.code === 'StoreFailed' || (!isHere && isRetryable(failure))) this.retry(failure);
    else this.fail(failure);
  }

  protected retry(failure?: Failure): void {
    if (failure !== undefined) this.failure = moreInformative(this.failure ?? failure, failure);
    if (++this.runs >= RUNS_MAX) {
      this.fail();
      return;
    }
    this.node.quorum.counters.run_again++;
    this.start();
  }

  /**
   * Fails the request. If an earlier attempt may have written, its failure is reported, because `last` could wrongly
   * claim that nothing was written.
   */
  protected fail(last = this.failure ?? noQuorum(this.node.quorum, this.address, this.onlyReads)): void {
    this.#end(bareReply(this.isRetry ? this.failure : last));
  }

  /**
   * If this node holds the key as a fallback, sends that object to the coordinator ahead of the request, on the same
   * link. A client that wrote here while the primaries were down then sees its own write.
   */
  protected sendAhead(peer: Peer): void {
    const { address } = this;
    const { quorum } = this.node;
    const { n, written, ownPosition } = placementOf(quorum, address);
    if (ownPosition < n) return;
    // If this node holds the key only because the partition moves, the primaries have received it too.
    if (ownPosition < written && !quorum.hints.isHinted(address)) return;
    const held = quorum.replica.peek(address);
    if (held === undefined || held === null || mayBeReaped(quorum, held)) return;
    peer.put(IGNORE_RESULT, address, BUFFER, held, objectLength(held));
  }

  protected countInFlight(bytes: number): void {
    if (this.#countedBytes >= 0) return;
    this.#countedBytes = bytes;
    this.node.quorum.writes.begin(bytes);
  }

  #end(reply: ForwardedReply): void {
    if (this.#countedBytes >= 0) this.node.quorum.writes.end(this.#countedBytes);
    // A request whose deferred reply is lost starts again.
    this.#countedBytes = -1;
    this.ended(reply);
  }
}
