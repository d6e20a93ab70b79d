/** HOT PATH. Serves all requests from peers: replica reads and writes, forwarded requests, and queries. */

import { MalformedFields } from '../bytes/byte-fields.js';
import { IS_STRICT, type StrictKeys } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import { isLeader } from '../quorum/key-placement.js';
import { isDiskFull, isRetryable } from '../quorum/outcome.js';
import { ReplicaRequests } from '../quorum/replica-requests.js';
import { isPlainContext } from '../updates/set.js';
import { decodeStamp, STAMP_BYTES } from '../wire/forward-stamp.js';
import type { Inbound, PeerRequests } from '../wire/inbound-link.js';
import type { Queries, QueryResponder } from '../wire/queries.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import type { RoutingDependencies } from './dependencies.js';
import type { ForwardedReply, ForwardedRequest } from './forward-message.js';
import { bareReply, boundsError, decodeRequest, decodeRequests, encodeReply } from './forward-message.js';
import { REPLY_BUFFER_BYTES } from './limits.js';
import { acceptsForwarded, coordinate, runAtLeader } from './serve.js';

/** One buffer can be shared, because replies are copied when they are sent. */
const REPLY_MEMORY = Buffer.allocUnsafeSlow(REPLY_BUFFER_BYTES);

type Decode = (rest: Buffer, partitionCount: number) => ForwardedRequest[];

type Origin = Pick<Inbound, 'peerId' | 'replyForward' | 'decline'>;

export interface InboundDependencies extends RoutingDependencies {
  readonly strict: Pick<StrictKeys, 'covers'>;
  readonly valueBytesMax: number;
}

export class InboundRequests extends ReplicaRequests implements PeerRequests {
  readonly #node: InboundDependencies;
  readonly #queries: Queries;
  /** A broken peer must not fill the disk with log lines. */
  readonly #quietLog: RateLimitedLog;

  constructor(node: InboundDependencies, queries: Queries) {
    super(node.quorum);
    this.#node = node;
    this.#queries = queries;
    this.#quietLog = new RateLimitedLog(node.quorum.world.clock, node.quorum.world.log);
  }

  forward(from: Origin, requestId: number, body: Buffer): void {
    this.#receive(from, requestId, 1, body, (rest, partitionCount) => [decodeRequest(rest, partitionCount)]);
  }

  /** Serves `QUERY_KIND.relayedUpdate`. The response is 0 if the update is declined, or 1 and the reply. */
  readonly answerRelayed: QueryResponder = (peerId, body, respond) => {
    const replyForward = (_requestId: number, reply: Buffer): void => respond(Buffer.concat([Buffer.of(1), reply]));
    this.forward({ peerId, replyForward, decline: () => respond(Buffer.of(0)) }, 0, body);
  };

  forwardTogether(from: Inbound, firstId: number, count: number, body: Buffer): void {
    this.#receive(from, firstId, count, body, (rest, partitionCount) => decodeRequests(rest, count, partitionCount));
  }

  query(from: Inbound, requestId: number, body: Buffer): void {
    this.#queries.dispatch(from.peerId, body, (reply) => from.replyForward(requestId, reply), from.remoteAddress);
  }

  /**
   * Starts the `count` requests that follow the deadline stamp in `body`. Each gets its own response, so none waits for
   * another.
   */
  #receive(from: Origin, firstId: number, count: number, body: Buffer, decode: Decode): void {
    const { replica, routes, world } = this.#node.quorum;
    const stamp = decodeStamp(body);
    let requests: ForwardedRequest[];
    try {
      if (stamp === undefined) throw new MalformedFields('the request has no stamp');
      requests = decode(body.subarray(STAMP_BYTES), routes.partitionCount);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      for (let at = 0; at < count; at++) this.#refuse(from, (firstId + at) >>> 0, error.message);
      return;
    }
    const leftUs = this.#node.forwarding.lateness.remainingUs(from.peerId, stamp);
    const notAfterUs = world.clock.monotonicUs() + leftUs;
    if (count > 1) {
      for (const { address } of requests) replica.prefetcher.expectRow(address);
      replica.prefetcher.fetch();
    }
    for (let at = 0; at < count; at++) this.#start(from, (firstId + at) >>> 0, requests[at], notAfterUs, leftUs < 0);
  }

  #start(from: Origin, requestId: number, request: ForwardedRequest, notAfterUs: number, isLate: boolean): void {
    const node = this.#node;
    const { quorum } = node;
    const { address, kind } = request;
    const fault = boundsError(request, node.valueBytesMax);
    if (fault !== undefined) {
      this.#refuse(from, requestId, fault);
      return;
    }
    const respond = (reply: ForwardedReply): void => {
      if (reply.failure?.code === 'NotLeader') {
        from.decline(requestId);
        return;
      }
      const isExact =
        kind === 'modify' || (kind === 'put' && isPlainContext(request.context) && node.features.has('putReceipts'));
      const failure = isExact && reply.failure && toWireFailure(reply.failure, quorum.keyspaces.ofRow(address).w);
      from.replyForward(requestId, encodeReply(failure ? bareReply(failure) : reply, REPLY_MEMORY));
    };
    if (isLate && kind !== 'get') {
      quorum.counters.late_forwards++;
      from.decline(requestId);
    } else if (node.strict.covers(address)) respond(bareReply(IS_STRICT));
    else if (kind === 'modify' ? isLeader(quorum, address) : acceptsForwarded(quorum, address)) {
      quorum.counters.forwarded_here++;
      if (kind === 'modify') runAtLeader(node, request, respond, notAfterUs, from.peerId);
      else coordinate(node, request, respond, notAfterUs);
    } else {
      // The two nodes disagree about the ring or about who is reachable, and the sender tries again.
      from.decline(requestId);
    }
  }

  #refuse(from: Origin, requestId: number, reason: string): void {
    this.#quietLog.warn(`${from.peerId} ${reason}`, { peer: from.peerId, reason }, 'a forwarded request was refused');
    from.decline(requestId);
  }
}

/**
 * On the wire, a store failure implies that data may have been written. If nothing was written, report a failed quorum
 * instead.
 */
function toWireFailure(failure: Failure, w: number): Failure {
  if (failure.code !== 'StoreFailed' || !isRetryable(failure)) return failure;
  return { code: 'WriteQuorumNotMet', answered: 0, needed: isDiskFull(failure) ? 0 : w, attempted: false };
}
