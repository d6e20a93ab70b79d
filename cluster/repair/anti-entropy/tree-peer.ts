import type { Pause } from '../../background/pause.js';
import { compareCursors, type KeyCursor } from '../../ring/address.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { ExchangeError } from './exchange-error.js';
import type { ExchangeNode } from './exchange-node.js';
import { decodeLeafResponse, encodeLeafRequest } from './leaf-keys.js';
import type { LeafKeys, LeafPage } from './leaf-page.js';
import { BUSY_MAX, BUSY_PAUSE_MS } from './limits.js';
import { decodeTreeResponse, encodeTreeRequest, type TreeNodes } from './tree-nodes.js';

/** Queries the Merkle trees of the peer in an exchange. Methods reject with `ExchangeError`. */
export class TreePeer {
  constructor(
    private readonly node: ExchangeNode,
    private readonly peer: Peer,
    private readonly pause: Pause,
  ) {}

  /** Fetches the hashes of up to TREE_NODES_MAX tree nodes. An entry is undefined if its tree is not usable. */
  async treeNodes(requested: readonly TreeNodes[]): Promise<(Buffer | undefined)[]> {
    await this.admit(requested.length);
    const response = await this.#query(QUERY_KIND.treeNodes, encodeTreeRequest(requested));
    const hashes = decodeTreeResponse(requested, response);
    if (hashes === undefined) throw new ExchangeError('malformed');
    return hashes;
  }

  /** Fetches the peer's key versions between two cursors. The page may end before `upTo`. */
  async leafPage(leaves: LeafKeys, after: KeyCursor | undefined, upTo: KeyCursor | undefined): Promise<LeafPage> {
    const request = encodeLeafRequest(leaves, after, upTo);
    for (let tries = 0; tries < BUSY_MAX; tries++) {
      const page = decodeLeafResponse(await this.#query(QUERY_KIND.leafKeys, request));
      if (page === undefined) throw new ExchangeError('malformed');
      if (page !== 'busy') {
        if (!isBetween(page, after, upTo)) throw new ExchangeError('malformed');
        return page;
      }
      if (!(await this.pause.sleep(BUSY_PAUSE_MS))) throw new ExchangeError('stopped');
    }
    throw new ExchangeError('busy');
  }

  /** Waits for the local background throttle. */
  async admit(units: number): Promise<void> {
    if (!(await this.node.throttle.admit('exchange', units))) throw new ExchangeError('stopped');
  }

  async #query(kind: number, request: Buffer): Promise<Buffer> {
    const response = await queryPeer(this.peer, kind, request);
    const { counters } = this.node;
    counters.exchange_tree_bytes += request.length;
    if (typeof response === 'string') throw new ExchangeError(response);
    counters.exchange_tree_bytes += response.length;
    if (response.length === 0) throw new ExchangeError('declined');
    return response;
  }
}

/** Whether the page lies within the requested range. This guarantees that paging advances and no key appears twice. */
function isBetween({ rows, upTo: end }: LeafPage, after: KeyCursor | undefined, upTo: KeyCursor | undefined): boolean {
  const first = rows[0];
  const last = rows.at(-1);
  if (end === undefined && upTo !== undefined) return false;
  if (end !== undefined && after !== undefined && compareCursors(end, after) <= 0) return false;
  if (end !== undefined && upTo !== undefined && compareCursors(end, upTo) > 0) return false;
  if (first !== undefined && after !== undefined && compareCursors(first, after) <= 0) return false;
  return last === undefined || end === undefined || compareCursors(last, end) <= 0;
}
