/** HOT PATH. Serves requests of peers: takes objects, returns objects, and coordinates forwarded operations. */

import type { Failure } from '../failure.js';
import { refusesTime } from '../quorum/impossible-time.js';
import {
  PUT_CLOCK_DRIFT,
  PUT_LEADER_INELIGIBLE,
  PUT_OVERLOADED,
  PUT_STORE_FAILED,
  PUT_STORED,
  PUT_STORED_WITH_MORE,
} from '../quorum/put-status.js';
import { type Durability, type LoadWaiter, REFUSED, STORED, type WriteWaiter } from '../replica/replica.js';
import { mergeTogether } from '../replica/when-known.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../version/codec.js';
import { highestCounter, objectLength, sameObject, versionFingerprint } from '../version/encoded.js';
import type { RowGroup } from '../version/row-group.js';
import { MalformedFields } from '../wire/byte-fields.js';
import { decodeStamp, STAMP_BYTES, sentAtUs } from '../wire/forward-stamp.js';
import type { KeysExpected } from '../wire/messages.js';
import type { Inbound, PeerRequests } from '../wire/peer-service.js';
import type { Queries } from '../wire/queries.js';
import { QuietLog } from '../wire/quiet-log.js';
import {
  bareReply,
  boundsFault,
  decodeRequest,
  decodeRequests,
  encodeReply,
  type ForwardedReply,
  type ForwardedRequest,
} from './asking/forwarded.js';
import { ANSWERS_MEMORY_BYTES } from './collections/limits.js';
import { acceptsForwarded, coordinate, isLead } from './coordinate.js';
import type { Coordination } from './coordination.js';
import { type Asker, NOT_LEAD } from './leading/asked.js';
import { IS_STRICT } from './strict-keys.js';

/** Replies are copied when they are sent. */
const REPLY_MEMORY = Buffer.allocUnsafeSlow(ANSWERS_MEMORY_BYTES);

export class InboundRequests implements PeerRequests {
  readonly #node: Coordination;
  readonly #queries: Queries;
  /** Limits log lines about a broken peer, which must not fill the disk. */
  readonly #quietLog: QuietLog;

  constructor(node: Coordination, queries: Queries) {
    this.#node = node;
    this.#queries = queries;
    this.#quietLog = new QuietLog(node.world.clock, node.world.log);
  }

  get ahead(): KeysExpected {
    return this.#node.replica.ahead;
  }

  refusesLead(from: Inbound, requestId: number): boolean {
    if (!this.#node.leads.isOut(from.peerId)) return false;
    from.replyPut(requestId, PUT_LEADER_INELIGIBLE);
    return true;
  }

  put(
    from: Inbound,
    requestId: number,
    address: Address,
    durability: Durability,
    object: Buffer,
    compares = false,
  ): void {
    if (this.#refuses(from, requestId, object)) return;
    const waiter = new InboundPut(from, requestId);
    const { replica } = this.#node;
    const answer = replica.merge(address, object, durability, waiter);
    if (compares && answer !== REFUSED) {
      // A key that has to be loaded first counts as different.
      const held = replica.peek(address);
      if (held === undefined || held === null || !sameObject(held, object)) waiter.success = PUT_STORED_WITH_MORE;
    }
    if (answer === STORED) from.replyPut(requestId, waiter.success);
  }

  putHinted(
    from: Inbound,
    requestId: number,
    target: NodeId,
    address: Address,
    durability: Durability,
    object: Buffer,
  ): void {
    if (this.#refuses(from, requestId, object)) return;
    const { hints, replica } = this.#node;
    const waiter = new InboundPuts(from, requestId, 2);
    // Two batches in any order. Nothing is acknowledged before both are stored, and one without the other does no harm:
    // a hint without an object is dropped, and the orphan sweep finds an object without a hint.
    if (replica.merge(address, object, durability, waiter) === STORED) waiter.stored(undefined);
    if (hints.keep(target, address, durability, waiter) === STORED) waiter.stored(undefined);
  }

  putTogether(
    from: Inbound,
    requestId: number,
    target: NodeId | undefined,
    rows: RowGroup,
    durability: Durability,
  ): void {
    const { addresses, objects } = rows;
    if (objects.some((object) => this.#refuses(from, requestId, object))) return;
    const { hints, replica } = this.#node;
    const waiter = new InboundPuts(from, requestId, target === undefined ? 1 : 1 + addresses.length);
    if (mergeTogether(replica, rows, durability, waiter) === STORED) waiter.stored(undefined);
    if (target === undefined) return;
    for (const address of addresses) {
      if (hints.keep(target, address, durability, waiter) === STORED) waiter.stored(undefined);
    }
  }

  get(from: Inbound, requestId: number, address: Address, fingerprint: number): void {
    if (!this.#node.replica.serves(address.partition)) {
      from.decline(requestId);
      return;
    }
    const object = this.#node.replica.peek(address);
    if (object === undefined) {
      this.#node.replica.load(address, new InboundGet(from, requestId, fingerprint));
    } else {
      const held = object === null ? 0 : this.#node.replica.fingerprint(address, object);
      replyWith(from, requestId, fingerprint, object, held);
    }
  }

  forward(from: Inbound, requestId: number, body: Buffer): void {
    this.#take(from, requestId, 1, body, (rest, partitionCount) => [decodeRequest(rest, partitionCount)]);
  }

  forwardTogether(from: Inbound, firstId: number, count: number, body: Buffer): void {
    this.#take(from, firstId, count, body, (rest, partitionCount) => decodeRequests(rest, count, partitionCount));
  }

  /** Begins the `count` operations behind the stamp of `body`. Each is answered by itself, so none waits for another. */
  #take(
    from: Inbound,
    firstId: number,
    count: number,
    body: Buffer,
    decode: (rest: Buffer, partitionCount: number) => readonly ForwardedRequest[],
  ): void {
    const { forwarding, replica, routes, world } = this.#node;
    const stamp = decodeStamp(body);
    let requests: readonly ForwardedRequest[];
    try {
      if (stamp === undefined) throw new MalformedFields('it is without its stamp');
      requests = decode(body.subarray(STAMP_BYTES), routes.partitionCount);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      for (let at = 0; at < count; at++) this.#refuse(from, (firstId + at) >>> 0, error.message);
      return;
    }
    const leftUs = forwarding.lateness.leftUs(from.peerId, stamp);
    const nowUs = world.clock.monotonicUs();
    const asker = { id: from.peerId, askedUs: sentAtUs(stamp, leftUs, nowUs), notAfterUs: nowUs + leftUs };
    if (count > 1) {
      for (const { address } of requests) replica.ahead.expectRow(address);
      replica.ahead.fetch();
    }
    for (let at = 0; at < count; at++) this.#begin(from, (firstId + at) >>> 0, requests[at], asker, leftUs < 0);
  }

  #begin(from: Inbound, requestId: number, request: ForwardedRequest, asker: Asker, isLate: boolean): void {
    const node = this.#node;
    const fault = boundsFault(request, node.valueBytesMax);
    if (fault !== undefined) {
      this.#refuse(from, requestId, fault);
      return;
    }
    if (isLate && request.kind !== 'get') {
      node.counters.late_forwards++;
      from.decline(requestId);
      return;
    }
    const answer = (reply: ForwardedReply): void => {
      if (reply.failure === NOT_LEAD) from.decline(requestId);
      else from.replyForward(requestId, encodeReply(reply, REPLY_MEMORY));
    };
    if (node.strict.covers(request.address)) {
      answer(bareReply(IS_STRICT));
      return;
    }
    if (request.kind === 'modify' ? isLead(node, request.address) : acceptsForwarded(node, request.address)) {
      node.counters.forwarded_here++;
      coordinate(node, request, answer, asker.notAfterUs, asker);
      return;
    }
    // The two nodes disagree about the ring or about who can be reached. The sender will hear who leads the key, or knows another node that can
    // coordinate.
    from.decline(requestId);
  }

  #refuse(from: Inbound, requestId: number, reason: string): void {
    this.#quietLog.warn(`${from.peerId} ${reason}`, { peer: from.peerId, reason }, 'a forwarded request was refused');
    from.decline(requestId);
  }

  query(from: Inbound, requestId: number, body: Buffer): void {
    this.#queries.answer(from.peerId, body, (reply) => from.replyForward(requestId, reply), from.remoteAddress);
  }

  /** Whether the object comes from the future, and the asker was told so. */
  #refuses(from: Inbound, requestId: number, object: Buffer): boolean {
    const counter = highestCounter(object);
    if (refusesTime(this.#node, counter, from.peerId)) {
      from.replyPut(requestId, PUT_CLOCK_DRIFT);
      return true;
    }
    this.#node.hybridClock.observe(counter);
    return false;
  }
}

/** Waits until objects and hints are stored. */
class InboundPuts implements WriteWaiter {
  readonly #from: Inbound;
  readonly #requestId: number;
  #awaited: number;
  #failure: Failure | undefined;

  /** `awaited`: how often `stored` will be called. */
  constructor(from: Inbound, requestId: number, awaited: number) {
    this.#from = from;
    this.#requestId = requestId;
    this.#awaited = awaited;
  }

  stored(failure: Failure | undefined): void {
    this.#failure ??= failure;
    if (--this.#awaited === 0) this.#from.replyPut(this.#requestId, putStatus(this.#failure));
  }
}

class InboundPut implements WriteWaiter {
  /** The status if all goes well. */
  success = PUT_STORED;
  readonly #from: Inbound;
  readonly #requestId: number;

  constructor(from: Inbound, requestId: number) {
    this.#from = from;
    this.#requestId = requestId;
  }

  stored(failure: Failure | undefined): void {
    this.#from.replyPut(this.#requestId, failure === undefined ? this.success : putStatus(failure));
  }
}

class InboundGet implements LoadWaiter {
  readonly #from: Inbound;
  readonly #requestId: number;
  readonly #fingerprint: number;

  constructor(from: Inbound, requestId: number, fingerprint: number) {
    this.#from = from;
    this.#requestId = requestId;
    this.#fingerprint = fingerprint;
  }

  loaded(failure: Failure | undefined, object: ObjectBytes | undefined): void {
    if (failure !== undefined) this.#from.decline(this.#requestId);
    else if (object === undefined) replyWith(this.#from, this.#requestId, this.#fingerprint, null, 0);
    else replyWith(this.#from, this.#requestId, this.#fingerprint, object, versionFingerprint(object));
  }
}

/** `asked` and `held` are fingerprints. 0: no object. */
function replyWith(from: Inbound, requestId: number, asked: number, object: ObjectBytes | null, held: number): void {
  if (asked === held) from.replyGet(requestId, true, undefined, 0);
  else if (object === null) from.replyGet(requestId, false, undefined, 0);
  else from.replyGet(requestId, false, object, objectLength(object));
}

function putStatus(failure: Failure | undefined): number {
  if (failure === undefined) return PUT_STORED;
  return failure.code === 'Overloaded' ? PUT_OVERLOADED : PUT_STORE_FAILED;
}
