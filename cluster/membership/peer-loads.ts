import { LOAD_POLL_PEERS_MAX, LOAD_TTL_US } from '../background/limits.js';
import { decodeLoad, encodeLoad, IDLE_LOAD, type NodeLoad, worstLoad } from '../background/node-load.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import type { QueryResponder } from '../wire/queries.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { PeerSet } from './peers.js';

/**
 * Polls the load of peers while background work runs on this node. That work also loads the peers, and a node without
 * clients of its own would otherwise never throttle it.
 */
export class PeerLoads {
  readonly #reports = new Map<NodeId, { readonly load: NodeLoad; readonly atUs: number }>();
  readonly #inFlight = new Set<NodeId>();
  #cursor = 0;
  #lastReportUs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: World['clock'],
    private readonly peers: Pick<PeerSet, 'values'>,
  ) {}

  /**
   * Polls up to `LOAD_POLL_PEERS_MAX` peers, round-robin. Skips peers that are unreachable or have a query in flight.
   */
  poll(): void {
    const peers = [...this.peers.values()];
    for (let left = Math.min(LOAD_POLL_PEERS_MAX, peers.length); left > 0; left--) {
      this.#cursor = (this.#cursor + 1) % peers.length;
      const peer = peers[this.#cursor];
      if (peer?.reachable() === true && !this.#inFlight.has(peer.id)) void this.#query(peer);
    }
  }

  /** The highest load among recent reports. */
  worst(): NodeLoad {
    const sinceUs = this.clock.monotonicUs() - LOAD_TTL_US;
    if (this.#lastReportUs < sinceUs) return IDLE_LOAD;
    return worstLoad([...this.#reports.values()].filter(({ atUs }) => atUs >= sinceUs).map(({ load }) => load));
  }

  async #query(peer: Peer): Promise<void> {
    this.#inFlight.add(peer.id);
    const reply = await queryPeer(peer, QUERY_KIND.load, Buffer.alloc(0));
    this.#inFlight.delete(peer.id);
    const load = typeof reply === 'string' ? undefined : decodeLoad(reply);
    if (load === undefined) return;
    this.#lastReportUs = this.clock.monotonicUs();
    this.#reports.set(peer.id, { load, atUs: this.#lastReportUs });
  }
}

/** Handles peers' queries for this node's load. */
export function loadQueryHandler(load: () => NodeLoad): QueryResponder {
  return (_from, _body, reply) => reply(encodeLoad(load()));
}
