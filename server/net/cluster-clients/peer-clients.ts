/** Finds the clients of other nodes by id, and carries calls about them. The caller's node checks permissions. */
import { tryDecode } from '../../../cluster/bytes/byte-fields.js';
import { decode, encode, prefixed } from '../../../cluster/bytes/codecs.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import { isLinked, queryPeer } from '../../../cluster/wire/peer-calls.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import { FEATURE_VERSIONS } from '../../../cluster/wire/versions.js';
import type { ClientRegistry } from '../connection/client-registry.js';
import { CLIENT_CALLS, type ClientCall } from './client-calls.js';
import { isClusterWideId } from './client-ids.js';
import { RESPONSE_BYTES_MAX } from './limits.js';

const FAILURE = Buffer.alloc(0);

export class PeerClients {
  readonly #handlers = new Map<number, (fields: Buffer, from: NodeId) => Buffer>();

  constructor(
    private readonly node: Pick<ClusterNode, 'peers' | 'queries'>,
    private readonly clients: Pick<ClientRegistry, 'byId'>,
  ) {
    node.queries.on(QUERY_KIND.clients, (from, body, respond) => {
      const response = tryDecode(() => this.#handlers.get(body[0])?.(body.subarray(1), from)) ?? FAILURE;
      respond(response.length > RESPONSE_BYTES_MAX ? FAILURE : response);
    });
    this.on(CLIENT_CALLS.find, (ids) => ids.filter((id) => clients.byId(id) !== undefined));
  }

  on<Q, R>({ code, request, response }: ClientCall<Q, R>, handler: (request: Q, from: NodeId) => R): void {
    this.#handlers.set(code, (fields, from) => encode(response, handler(decode(request, fields), from)));
  }

  /** Resolves to undefined if the node fails to respond. The call may then still have taken effect. */
  async call<Q, R>(peer: Peer, call: ClientCall<Q, R>, request: Q): Promise<R | undefined> {
    const bytes = await queryPeer(peer, QUERY_KIND.clients, encode(prefixed(call.code, call.request), request));
    return typeof bytes === 'string' ? undefined : tryDecode(() => decode(call.response, bytes));
  }

  /** Whether the id could belong to a client of another node. */
  mayBeRemote(id: number): boolean {
    return isClusterWideId(id) && this.clients.byId(id) === undefined;
  }

  /** Resolves to the other nodes that have any of these clients. Once all are found, it waits for no further node. */
  locate(ids: readonly number[]): Promise<Peer[]> {
    const missing = new Set(ids.filter((id) => this.mayBeRemote(id)));
    const peers = [...this.node.peers.values()].filter(
      (peer) => isLinked(peer) && (peer.version() ?? 0) >= FEATURE_VERSIONS.clientIds,
    );
    const holders: Peer[] = [];
    return new Promise((resolve) => {
      const searches = peers.map(async (peer) => {
        const found = (await this.call(peer, CLIENT_CALLS.find, [...missing])) ?? [];
        if (found.filter((id) => missing.delete(id)).length > 0) holders.push(peer);
        if (missing.size === 0) resolve(holders);
      });
      void Promise.all(searches).then(() => resolve(holders));
    });
  }

  /** Makes the call at the other nodes that have any of these clients, and resolves to the responses that arrive. */
  async callHolders<Q, R>(ids: readonly number[], call: ClientCall<Q, R>, request: Q): Promise<R[]> {
    const responses = await Promise.all((await this.locate(ids)).map((peer) => this.call(peer, call, request)));
    return responses.filter((response) => response !== undefined);
  }
}
