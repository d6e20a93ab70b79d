/**
 * Discovers the client ports of other nodes. The membership log has one client port per node. With TLS there are two,
 * and each client needs the port for its own protocol.
 *
 * Only nodes that serve TLS clients send this query. They send it on every new link, which also covers peer restarts.
 *
 * ```
 *   request    empty
 *   response   plaintext port u16 | TLS port u16; 0 if disabled. Little-endian; later versions may append fields
 * ```
 */

import { readFields } from '../bytes/byte-fields.js';
import { encode, fieldsOf, U16 } from '../bytes/codecs.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import type { Member } from './membership.js';

/** The ports on which a node serves clients. 0: none. */
export interface ClientPorts {
  readonly plain: number;
  readonly tls: number;
}

const PORTS = fieldsOf<ClientPorts>({ plain: U16, tls: U16 });
const PORT_MAX = 65_535;
const EMPTY = Buffer.alloc(0);

export class PortRegistry {
  readonly #own: ClientPorts;
  readonly #self: Member;
  readonly #reported = new Map<NodeId, ClientPorts>();

  /** `own` defaults to the port in this node's membership entry, without TLS. */
  constructor(self: Member, own: ClientPorts | undefined) {
    this.#self = self;
    this.#own = own ?? { plain: self.port, tls: 0 };
  }

  /** Handles `QUERY_KIND.clientPorts`. */
  readonly respond: QueryResponder = (_from, _body, reply) => reply(encode(PORTS, this.#own));

  /** Asks a peer on a new link for its ports, if clients of this node need them. Never rejects. */
  async fetchPorts(peer: Peer): Promise<void> {
    if (this.#own.tls === 0) return;
    let reply: Buffer | string = 'timeout';
    while (reply === 'timeout') reply = await queryPeer(peer, QUERY_KIND.clientPorts, EMPTY);
    const ports = typeof reply === 'string' ? undefined : readFields(reply, PORTS.read);
    if (ports !== undefined) this.#reported.set(peer.id, ports);
  }

  /**
   * Returns a member's client ports. Until the member reports them, they are assumed to follow the same layout as this
   * node's.
   */
  portsOf(member: Member): ClientPorts {
    if (member.id === this.#self.id) return this.#own;
    const reported = this.#reported.get(member.id);
    if (reported !== undefined) return reported;
    if (this.#own.tls === 0) return { plain: member.port, tls: 0 };
    if (this.#own.plain === 0) return { plain: 0, tls: member.port };
    const guess = member.port + this.#own.tls - this.#own.plain;
    return { plain: member.port, tls: guess >= 1 && guess <= PORT_MAX ? guess : 0 };
  }
}
