/**
 * Finds out on which ports the other nodes serve clients. The history of the members has one port for each node. If
 * clients can use TLS there are two, and each client must be told the one for its own protocol.
 *
 * Only a node that serves clients over TLS asks this, on each new link. If the peer is restarted, its link is new too.
 *
 * ```
 *   question   nothing
 *   answer     u16 port for plaintext | u16 port for TLS; 0: none. Little-endian; later versions may append
 * ```
 */

import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';
import type { Member } from './membership.js';

/** The ports on which a node serves clients. 0: none. */
export interface ClientPorts {
  readonly plain: number;
  readonly tls: number;
}

const ANSWER_BYTES = 4;
const PORT_MAX = 65_535;
const NOTHING = Buffer.alloc(0);

export class PortBook {
  readonly #own: ClientPorts;
  readonly #self: Member;
  readonly #heard = new Map<NodeId, ClientPorts>();

  /** Without `own` this node serves clients on the port that the members know, and without TLS. */
  constructor(self: Member, own: ClientPorts | undefined) {
    this.#self = self;
    this.#own = own ?? { plain: self.port, tls: 0 };
  }

  /** Answers `QUERY_KIND.clientPorts`. */
  readonly answer: AnswerQuery = (_from, _body, answer) => {
    const reply = Buffer.alloc(ANSWER_BYTES);
    reply.writeUInt16LE(this.#own.plain, 0);
    reply.writeUInt16LE(this.#own.tls, 2);
    answer(reply);
  };

  /** Asks a peer on a new link for its ports, if clients of this node need them. Never rejects. */
  async learn(peer: Peer): Promise<void> {
    if (this.#own.tls === 0) return;
    let answer: Buffer | string = 'timeout';
    while (answer === 'timeout') answer = await ask(peer, QUERY_KIND.clientPorts, NOTHING);
    if (typeof answer === 'string' || answer.length < ANSWER_BYTES) return;
    this.#heard.set(peer.id, { plain: answer.readUInt16LE(0), tls: answer.readUInt16LE(2) });
  }

  /** The ports of that node for clients. Until it has told them, this node assumes that they are like its own. */
  portsOf(member: Member): ClientPorts {
    if (member.id === this.#self.id) return this.#own;
    const heard = this.#heard.get(member.id);
    if (heard !== undefined) return heard;
    if (this.#own.tls === 0) return { plain: member.port, tls: 0 };
    if (this.#own.plain === 0) return { plain: 0, tls: member.port };
    const guess = member.port + this.#own.tls - this.#own.plain;
    return { plain: member.port, tls: guess >= 1 && guess <= PORT_MAX ? guess : 0 };
  }
}
