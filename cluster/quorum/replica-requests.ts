/** HOT PATH. Serves the reads and writes that other nodes send to this replica. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { type Durability, STORED, type WriteWaiter } from '../storage/replica/replica.js';
import { mergeTogether } from '../storage/replica/when-known.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter, objectLength, versionFingerprint } from '../versioning/encoded.js';
import type { RowGroup } from '../versioning/row-group.js';
import type { KeyPrefetcher } from '../wire/messages.js';
import type { Inbound, PeerRequests } from '../wire/peer-service.js';
import { rejectsCounter } from './counter-overflow.js';
import type { QuorumDependencies } from './dependencies.js';
import type { LeaseGrants } from './leases/lease-grants.js';
import { PUT_CLOCK_DRIFT, PUT_LEADER_INELIGIBLE, PUT_OVERLOADED, PUT_STORE_FAILED, PUT_STORED } from './put-status.js';

export class ReplicaRequests implements Omit<PeerRequests, 'forward' | 'forwardTogether' | 'query'> {
  readonly #node: QuorumDependencies;

  constructor(node: QuorumDependencies) {
    this.#node = node;
  }

  get ahead(): KeyPrefetcher {
    return this.#node.replica.prefetcher;
  }

  rejectsLeader(from: Inbound, requestId: number): boolean {
    if (!this.#node.leaders.isIneligible(from.peerId)) return false;
    from.replyPut(requestId, PUT_LEADER_INELIGIBLE);
    return true;
  }

  put(from: Inbound, requestId: number, address: Address, durability: Durability, object: Buffer): void {
    if (this.#refuses(from, requestId, object)) return;
    const { leaseGrants, replica } = this.#node;
    const waiter = new InboundPut(leaseGrants, address, from, requestId, 1);
    if (replica.merge(address, object, durability, waiter) === STORED) waiter.stored(undefined);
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
    const { hints, leaseGrants, replica } = this.#node;
    const waiter = new InboundPut(leaseGrants, address, from, requestId, 2);
    // The object and the hint are stored separately, in any order, and acknowledged once both are. Either is harmless
    // alone: a hint without an object is dropped, and the orphan sweep finds an object without a hint.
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
    const { hints, leaseGrants, replica } = this.#node;
    const waiter = new InboundPut(
      leaseGrants,
      addresses,
      from,
      requestId,
      target === undefined ? 1 : 1 + addresses.length,
    );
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
    if (object === undefined) this.#getWhenLoaded(from, requestId, address, fingerprint);
    else if (this.#node.leaseGrants.isRecalling(address.partition))
      this.#getAfterRecall(from, requestId, address, fingerprint);
    else {
      const held = object === null ? 0 : this.#node.replica.fingerprint(address, object);
      replyWith(from, requestId, fingerprint, object, held);
    }
  }

  #getWhenLoaded(from: Inbound, requestId: number, address: Address, requested: number): void {
    const { leaseGrants, replica } = this.#node;
    replica.load(address, {
      loaded: (failure, object) => {
        if (failure !== undefined) from.decline(requestId);
        else if (leaseGrants.isRecalling(address.partition)) this.#getAfterRecall(from, requestId, address, requested);
        else
          replyWith(from, requestId, requested, object ?? null, object === undefined ? 0 : versionFingerprint(object));
      },
    });
  }

  #getAfterRecall(from: Inbound, requestId: number, address: Address, fingerprint: number): void {
    this.#node.leaseGrants.afterRecalls([address], () => this.get(from, requestId, address, fingerprint));
  }

  /** Replies with PUT_CLOCK_DRIFT and returns true if the object's counter is impossibly high. */
  #refuses(from: Inbound, requestId: number, object: Buffer): boolean {
    const counter = highestCounter(object);
    if (rejectsCounter(this.#node, counter, from.peerId)) {
      from.replyPut(requestId, PUT_CLOCK_DRIFT);
      return true;
    }
    this.#node.hybridClock.observe(counter);
    return false;
  }
}

/** Waits until objects and hints are stored, and no lease can hide them. */
class InboundPut implements WriteWaiter {
  #failure: Failure | undefined;

  /** `awaited` is the number of `stored` calls to expect. */
  constructor(
    private readonly leaseGrants: LeaseGrants,
    private readonly rows: Address | readonly Address[],
    private readonly from: Inbound,
    private readonly requestId: number,
    private awaited: number,
  ) {}

  stored(failure: Failure | undefined): void {
    this.#failure ??= failure;
    if (--this.awaited > 0) return;
    if (this.leaseGrants.isRecallingAny) this.leaseGrants.afterRecalls([this.rows].flat(), this.#reply.bind(this));
    else this.#reply();
  }

  #reply(): void {
    this.from.replyPut(this.requestId, this.#failure ? putStatus(this.#failure) : PUT_STORED);
  }
}

/** `requested` and `held` are the fingerprints of the requester's and the local version; 0 means no object. */
function replyWith(
  from: Inbound,
  requestId: number,
  requested: number,
  object: ObjectBytes | null,
  held: number,
): void {
  if (requested === held) from.replyGet(requestId, true, undefined, 0);
  else if (object === null) from.replyGet(requestId, false, undefined, 0);
  else from.replyGet(requestId, false, object, objectLength(object));
}

function putStatus(failure: Failure): number {
  return failure.code === 'Overloaded' ? PUT_OVERLOADED : PUT_STORE_FAILED;
}
