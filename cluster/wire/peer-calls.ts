/**
 * Promise wrappers for peer requests, used by background work such as hinted handoff, anti-entropy and tombstone
 * reaping. The hot path uses the callbacks of `Peer`.
 */

import type { Address } from '../ring/address.js';
import type { Durability } from '../storage/replica/replica.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import type { GetHandler, Peer, PutHandler, QueryHandler } from './peer.js';

/** The reason a request failed (see `ReplyHandler.failed`). */
export type CallError = 'unreachable' | 'timeout' | 'refused';

/** The result of reading a peer's replica: the fingerprint matched, the key is missing, or a copy of the object. */
export type ReplicaResult = 'same' | 'nothing' | Buffer;

/** Whether a broadcast includes the peer. One on probation counts as down, but may already serve clients. */
export function isLinked(peer: Peer): boolean {
  return peer.reachable() || peer.isOnProbation();
}

/** Sends `object`, ignoring trailing bytes. Resolves to whether the peer merged it with the requested durability. */
export function putTo(peer: Peer, address: Address, object: ObjectBytes, durability: Durability): Promise<boolean> {
  return new Promise((resolve) => {
    const handler: PutHandler = { putReplied: (_peer, status) => resolve(status === 0), failed: () => resolve(false) };
    peer.put(handler, address, durability, object, objectLength(object));
  });
}

/** Reads a peer's replica. `fingerprint` identifies the local version, or is 0 if there is none. */
export function getFrom(peer: Peer, address: Address, fingerprint: number): Promise<ReplicaResult | CallError> {
  return new Promise((resolve) => {
    const handler: GetHandler = {
      getReplied: (_peer, same, object) =>
        resolve(same ? 'same' : object === undefined ? 'nothing' : Buffer.from(object)),
      failed: (_peer, reason) => resolve(reason),
    };
    peer.get(handler, address, fingerprint);
  });
}

/** Sends a query of the given `QUERY_KIND`. Resolves to a copy of the response, or to the failure reason. */
export function queryPeer(peer: Peer, kind: number, body: Buffer): Promise<Buffer | CallError> {
  return callPeer(peer, Buffer.concat([Buffer.of(kind), body]));
}

/** Like `queryPeer`, for a fully encoded query. */
export function callPeer(peer: Peer, body: Buffer): Promise<Buffer | CallError> {
  return new Promise((resolve) => {
    const handler: QueryHandler = {
      forwardReplied: (_peer, reply) => resolve(Buffer.from(reply)),
      failed: (_peer, reason) => resolve(reason),
    };
    peer.query(handler, body);
  });
}
