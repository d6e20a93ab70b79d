/** Node-to-node queries. A query is a QUERY frame whose first byte is its kind, and the response is a FORWARD_REPLY. */
import type { NodeId } from '../ring/ring.js';

/** The first byte of a query. Codes are never reused. 11, 24 and 33 are retired. */
export const QUERY_KIND = {
  countKeys: 1,
  treeNodes: 2,
  leafKeys: 3,
  reap: 4,
  nodeState: 5,
  load: 6,
  pull: 7,
  stamp: 8,
  gossip: 9,
  keyspaces: 10,
  databases: 12,
  clientPorts: 13,
  scan: 14,
  clock: 15,
  transaction: 16,
  scripts: 17,
  libraries: 18,
  waiting: 19,
  collection: 20,
  messages: 21,
  written: 22,
  sameVersions: 23,
  expired: 25,
  users: 26,
  leaders: 27,
  relay: 28,
  onBehalf: 29,
  following: 30,
  makeSafe: 31,
  insight: 32,
  rows: 34,
  strict: 35,
  strictRules: 36,
  batch: 37,
  outcome: 38,
  programs: 39,
  relayedUpdate: 40,
  siteState: 41,
  siteCall: 42,
  clusterKeys: 43,
  configuredUsers: 44,
  userHistory: 45,
  fence: 46,
  patterns: 47,
  finalizedVersion: 48,
  clients: 49,
  delays: 50,
  expiryRead: 51,
  lease: 52,
  recall: 53,
  expiryReferral: 54,
  reads: 62,
  shardChannels: 63,
  inventory: 64,
  keyVersions: 65,
  indexes: 66,
  searchStep: 67,
  searchPoll: 68,
  searchCancel: 69,
} as const;

/**
 * Handles one kind of query. `body` excludes the kind byte and is valid only during the call. Call `respond` once, now
 * or later; an empty response signals failure. `address` is the sender's network address, if known.
 */
export type QueryResponder = (from: NodeId, body: Buffer, respond: (reply: Buffer) => void, address?: string) => void;

/** The registry of this node's query handlers. */
export class Queries {
  readonly #byKind = new Map<number, QueryResponder>();

  /** Registers the handler for `kind`. */
  on(kind: number, responder: QueryResponder): void {
    this.#byKind.set(kind, responder);
  }

  /** Dispatches a peer's query. An unknown kind gets an empty response. */
  dispatch(from: NodeId, query: Buffer, respond: (reply: Buffer) => void, address?: string): void {
    const responder = query.length === 0 ? undefined : this.#byKind.get(query.readUInt8(0));
    if (responder === undefined) respond(Buffer.alloc(0));
    else responder(from, query.subarray(1), respond, address);
  }
}
