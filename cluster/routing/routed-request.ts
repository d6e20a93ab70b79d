import { MalformedFields } from '../bytes/byte-fields.js';
import type { Failure } from '../failure.js';
import { mayBeReaped } from '../quorum/fallbacks.js';
import { noQuorum, placementOf } from '../quorum/key-placement.js';
import { isNothingDone, mayHaveWritten, moreTelling } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { BUFFER } from '../storage/replica/replica.js';
import { highestCounter, objectLength } from '../versioning/encoded.js';
import { mayBeginForMs } from '../wire/forward-stamp.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer, QueryHandler } from '../wire/peer.js';
import type { CallFault } from '../wire/peer-calls.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, decodeReply, type ForwardedReply } from './forwarded.js';
import { RUNS_MAX } from './limits.js';

export abstract class RoutedRequest implements QueryHandler {
  /** When it was last sent (monotonic), and for how long after that it may start. */
  sentUs = 0;
  protected withinMs: number;
  /** How many nodes may have run it, and the most informative of their failures. */
  protected runs = 0;
  protected failure: Failure | undefined;
  /** The bytes with which it counts among the writes in flight; -1 while it does not. */
  #countedBytes = -1;

  constructor(
    protected readonly node: RoutingDependencies,
    readonly address: Address,
  ) {
    this.withinMs = node.forwarding.withinMs;
  }

  /** Whether it changes nothing, and so can simply run again. */
  protected abstract readonly onlyReads: boolean;

  /** Runs it at this node, or sends it to another. */
  abstract start(): void;

  abstract forwardReplied(peer: Peer, body: Buffer): void;

  /** The other node has not run it. */
  protected abstract declined(): void;

  /** Is called once. */
  protected abstract ended(reply: ForwardedReply): void;

  failed(peer: Peer, reason: CallFault): void {
    if (reason === 'refused') this.declined();
    else if (this.onlyReads) this.retry();
    else {
      this.failure = { code: 'OutcomeUnknown', reason: `the coordinator became unreachable (${reason})` };
      const { clock, timers } = this.node.quorum.world;
      const leftMs = mayBeginForMs(clock, peer, this.sentUs, this.withinMs);
      if (leftMs <= 0) this.retry();
      else timers.after(Math.ceil(leftMs) + 1, () => this.retry());
    }
  }

  /** Whether an earlier run may have written something. */
  get again(): boolean {
    return this.failure !== undefined && mayHaveWritten(this.failure) && !this.onlyReads;
  }

  /** The result has slices of `body`. A malformed reply leaves the outcome unknown. */
  protected readReply(peer: Peer, body: Buffer): ForwardedReply {
    const { hybridClock, world } = this.node.quorum;
    try {
      const reply = decodeReply(body);
      // Later requests must get higher counters than this one.
      if (reply.object !== undefined) hybridClock.observe(highestCounter(reply.object));
      return reply;
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      world.log.error({ peer: peer.id, reason: error.message }, 'a forwarded request was answered badly');
      return bareReply({ code: 'OutcomeUnknown', reason: `the coordinator's answer was malformed: ${error.message}` });
    }
  }

  protected answered(reply: ForwardedReply, isHere: boolean): void {
    const { failure } = reply;
    if (failure === undefined) this.#end(reply);
    // The next node may have a working store, or reach more replicas.
    else if (failure.code === 'StoreFailed' || (!isHere && isNothingDone(failure))) this.retry(failure);
    else this.fail(failure);
  }

  protected retry(failure?: Failure): void {
    if (failure !== undefined) this.failure = moreTelling(this.failure ?? failure, failure);
    if (++this.runs >= RUNS_MAX) {
      this.fail();
      return;
    }
    this.node.quorum.counters.run_again++;
    this.start();
  }

  /** If an earlier run may have taken effect, a last run without effect does not prove that nothing was written. */
  protected fail(last = this.failure ?? noQuorum(this.node.quorum, this.address, this.onlyReads)): void {
    this.#end(bareReply(this.again ? this.failure : last));
  }

  /**
   * Sends what this node has taken in place of primaries to a coordinator, before an operation and on the same link.
   * So a client that wrote here while no primary could be reached finds its write there.
   */
  protected sendAhead(peer: Peer): void {
    const { address } = this;
    const { quorum } = this.node;
    const { n, written, ownPlace } = placementOf(quorum, address);
    if (ownPlace < n) return;
    // If this node holds the key only because the partition moves, the primaries have received it too.
    if (ownPlace < written && !quorum.hints.isHinted(address)) return;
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
    this.ended(reply);
  }
}
