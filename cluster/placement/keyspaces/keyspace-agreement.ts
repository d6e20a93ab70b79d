/**
 * Checks that all nodes have the same keyspace configuration. If they differ, N, R and W depend on the coordinator, and
 * R + W > N may not hold. A mismatch is reported but not rejected, because configuration changes roll out one node at a
 * time.
 *
 * The query is sent on every new link, which also covers a node that restarts with different keyspaces.
 *
 * ```
 *   request    digest 32: SHA-256 of the requester's keyspaces (`keyspaceText`)
 *   response   u8 1: they match
 *              u8 2, followed by the responder's keyspaces
 * ```
 */
import { createHash } from 'node:crypto';
import type { Log } from '../../ports/log.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { keyspaceDifference, keyspacesIn, keyspaceText, replicationFactorsIn, writeZonesIn } from './keyspace-text.js';
import type { KeyspaceRow, Keyspaces, Quorums } from './keyspaces.js';
import { KEYSPACE_DIFFERENCE_CHARS_MAX } from './limits.js';

const SAME = 1;
const OTHER = 2;
/** Maximum bytes read from a peer's keyspace text. No configuration is larger. */
const TEXT_BYTES_MAX = 256 * 1024;

export class KeyspaceAgreement {
  /** Called when a peer whose keyspaces differed from this node's reports keyspaces again. */
  onReplaced: (id: NodeId, before: Keyspaces<Quorums>) => void = () => undefined;
  readonly #log: Log;
  readonly #text: string;
  readonly #digest: Buffer;
  readonly #differences = new Map<NodeId, string>();
  readonly #differing = new Map<NodeId, Keyspaces<Quorums> | undefined>();
  readonly #ns = new Map<NodeId, readonly number[]>();
  readonly #writeZones = new Map<NodeId, number>();

  constructor(log: Log, rows: readonly KeyspaceRow[]) {
    this.#log = log;
    this.#text = keyspaceText(rows);
    this.#digest = createHash('sha256').update(this.#text, 'latin1').digest();
  }

  /** The peers whose last reported keyspaces differ from this node's, each with a description of the difference. */
  differences(): ReadonlyMap<NodeId, string> {
    return this.#differences;
  }

  /** The keyspaces that the peer has last reported, unless they are those of this node. */
  differingKeyspacesOf(id: NodeId): Keyspaces<Quorums> | undefined {
    return this.#differing.get(id);
  }

  /** Whether the peer is known to have no keyspace with this N. */
  lacks(id: NodeId, n: number): boolean {
    return this.#ns.get(id)?.includes(n) === false;
  }

  /** The lowest `write-zones` that the peer has last reported for a keyspace with W > 1. */
  writeZonesOf(id: NodeId): number | undefined {
    return this.#writeZones.get(id);
  }

  /** Handles `QUERY_KIND.keyspaces`. */
  readonly respond: QueryResponder = (_from, body, reply) => {
    if (body.equals(this.#digest)) reply(Buffer.of(SAME));
    else reply(Buffer.concat([Buffer.of(OTHER), Buffer.from(this.#text, 'latin1')]));
  };

  /** Compares the keyspaces with a peer on a new link. Never rejects. */
  async compare(peer: Peer): Promise<void> {
    let reply: Buffer | string = 'timeout';
    while (reply === 'timeout') reply = await queryPeer(peer, QUERY_KIND.keyspaces, this.#digest);
    if (typeof reply === 'string' || reply.length === 0) return;
    const text = reply.readUInt8(0) === SAME ? this.#text : reply.toString('latin1', 1, TEXT_BYTES_MAX);
    const before = this.#differing.get(peer.id);
    this.#differing.set(peer.id, text === this.#text ? undefined : keyspacesIn(text));
    if (before !== undefined) this.onReplaced(peer.id, before);
    this.#ns.set(peer.id, replicationFactorsIn(text));
    this.#writeZones.set(peer.id, writeZonesIn(text));
    this.#record(peer, keyspaceDifference(this.#text, text));
  }

  #record({ id, address }: Peer, difference: string): void {
    const rows = difference.slice(0, KEYSPACE_DIFFERENCE_CHARS_MAX);
    const before = this.#differences.get(id) ?? '';
    if (rows === before) return;
    const fields = { node: id, peer: `${address.host}:${address.port}`, rows };
    if (rows === '') {
      this.#differences.delete(id);
      this.#log.info(fields, 'the keyspaces of a peer match those of this node again');
    } else {
      this.#differences.set(id, rows);
      this.#log.warn(fields, 'the keyspaces of a peer differ from those of this node: quorums may not overlap');
    }
  }
}
