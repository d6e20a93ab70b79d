/**
 * HOT PATH. A plain write whose origin is not the key's leader. If no job uses the key, the leader orders it with a
 * quorum write. An origin that is a primary gets its copy in the reply, and is the last replica to acknowledge:
 *
 * ```
 *   origin ── value ──> leader: versions and stores it ── put ──> third primary
 *   stores <── object ─────┘
 * ```
 *
 * The client therefore waits for one round trip, as if its own node had coordinated the write. If the reply is lost,
 * the origin finds the outcome through `put-receipts.ts`.
 */

import { NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Ticket } from '../quorum/batches/receipts.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { durabilityPlan } from '../quorum/durability.js';
import { placementOf } from '../quorum/key-placement.js';
import { replicate } from '../quorum/replicate.js';
import { writeAll } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { STORED } from '../storage/cache/waiters.js';
import type { SetUpdate } from '../updates/set.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestDot } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, type ForwardedReply } from './forward-message.js';

interface ForwardedPut {
  readonly origin: NodeId;
  readonly notAfterUs: number;
  readonly ticket: Ticket | undefined;
}

/** The key must be in memory, and `isFreeAtLeader` must have returned true in this tick. */
export function putAsLeader(
  { quorum, putReceipts, receipts }: RoutingDependencies,
  address: Address,
  { value, expiryMs, ttlMs }: SetUpdate,
  { origin, notAfterUs, ticket }: ForwardedPut,
  respond: (reply: ForwardedReply) => void,
): void {
  if (ticket !== undefined && receipts.hasFenced(origin, ticket.id)) {
    respond(bareReply(NOT_LEADER));
    return;
  }
  const versioned =
    ticket &&
    ((object: ObjectBytes) => putReceipts.issue(origin, ticket, newestDot(object), placementOf(quorum, address)));
  const isSmall = value.length <= quorum.thresholds.replyObjectBytesMax;
  // Replicas store a large value in parallel.
  const lastReplica = isSmall ? reachablePrimary(quorum, address, origin) : undefined;
  const row = { address, context: undefined, written: [{ tombstone: false, expiryMs, ttlMs, value }] };
  quorum.paths[lastReplica === undefined ? 'plain put, for another node' : 'plain put, completed by its origin']++;
  replicate(quorum, [row], { notAfterUs, reusesMemory: true, lastReplica, versioned }, (failure, [object]) => {
    if (failure !== undefined) return respond(bareReply(failure));
    const awaitsOrigin = lastReplica !== undefined;
    respond({ failure, applied: true, content: undefined, object: isSmall ? object : undefined, awaitsOrigin });
  });
}

/**
 * Stores the origin's copy. If that fails, an ordinary write of the same object supplies the missing acknowledgement.
 */
export function completePut(
  quorum: QuorumDependencies,
  address: Address,
  object: ObjectBytes,
  done: (failure: Failure | undefined) => void,
): void {
  const stored = (failure: Failure | undefined): void =>
    failure === undefined
      ? quorum.leaseGrants.afterRecalls([address], () => done(undefined))
      : writeAll(quorum, [{ address, object }], 'step', done);
  const { remote } = durabilityPlan(quorum.keyspaces.ofRow(address));
  if (quorum.replica.merge(address, object, remote, { stored }) === STORED) stored(undefined);
}

function reachablePrimary(quorum: QuorumDependencies, address: Address, id: NodeId): Peer | undefined {
  const { targets, n } = placementOf(quorum, address);
  for (let at = 0; at < n; at++) {
    const { peer } = targets[at];
    if (peer?.id === id) return peer.reachable() ? peer : undefined;
  }
  return undefined;
}
