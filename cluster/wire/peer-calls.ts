/**
 * Requests to peers as promises, for background work: hints, exchanges, reaping. The hot path uses the callbacks of
 * `Peer`.
 */

import type { Address } from '../ring/address.js';
import type { Durability } from '../storage/replica/replica.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import type { GetHandler, Peer, PutHandler, QueryHandler } from './peer.js';

/** Why a peer gave no answer; see `ReplyHandler.failed`. */
export type CallFault = 'unreachable' | 'timeout' | 'refused';

/** A peer's copy: the version that was asked about, nothing, or this object (a copy). */
export type PeerCopy = 'same' | 'nothing' | Buffer;

/** Sends `object` to a peer. Returns whether the peer has merged it as safely as asked. Bytes may follow the object. */
export function putTo(peer: Peer, address: Address, object: ObjectBytes, durability: Durability): Promise<boolean> {
  return new Promise((resolve) => {
    const handler: PutHandler = { putReplied: (_peer, status) => resolve(status === 0), failed: () => resolve(false) };
    peer.put(handler, address, durability, object, objectLength(object));
  });
}

/** Asks a peer for its copy. `fingerprint`: that of the own version, or 0 if there is none. */
export function getFrom(peer: Peer, address: Address, fingerprint: number): Promise<PeerCopy | CallFault> {
  return new Promise((resolve) => {
    const handler: GetHandler = {
      getReplied: (_peer, same, object) =>
        resolve(same ? 'same' : object === undefined ? 'nothing' : Buffer.from(object)),
      failed: (_peer, reason) => resolve(reason),
    };
    peer.get(handler, address, fingerprint);
  });
}

/** Asks a peer a question of `QUERY_KIND`. Returns a copy of the answer, or why there is none. */
export function ask(peer: Peer, kind: number, body: Buffer): Promise<Buffer | CallFault> {
  return askWith(peer, 'query', Buffer.concat([Buffer.of(kind), body]));
}

/** As `ask`, with all bytes of a question or of an operation. */
export function askWith(peer: Peer, by: 'query' | 'forward', body: Buffer): Promise<Buffer | CallFault> {
  return new Promise((resolve) => {
    const handler: QueryHandler = {
      forwardReplied: (_peer, reply) => resolve(Buffer.from(reply)),
      failed: (_peer, reason) => resolve(reason),
    };
    peer[by](handler, body);
  });
}
