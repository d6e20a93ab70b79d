/**
 * Checks that all nodes have the same keyspace configuration. If they differ, N, R and W depend on the coordinator, and
 * R + W > N may not hold. A mismatch is reported but not rejected, because configuration changes roll out one node at a
 * time.
 *
 * The query is sent on every new link, which also covers a node that restarts with different keyspaces.
 *
 * ```
 *   request    digest 32: SHA-256 of the requester's keyspaces (`keyspaceText`) | since version 17, that text
 *   response   u8 1: they match
 *              u8 2, followed by the responder's keyspaces
 *              u8 3, followed by its record (`keyspace-record.ts`), if it needs a fill and the request had a text
 * ```
 */
import { createHash } from 'node:crypto';
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, prefixed } from '../../bytes/codecs.js';
import type { Log } from '../../ports/log.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { KEYSPACE_TEXTS } from './keyspace-record.js';
import { keyspaceDifference, replicationFactorsIn, writeZonesIn } from './keyspace-text.js';
import { KEYSPACE_DIFFERENCE_CHARS_MAX } from './limits.js';
import type { QuorumChanges } from './quorum-changes.js';

const SAME = 1;
const OTHER = 2;
const UNFILLED = 3;
const DIGEST_BYTES = 32;
/** Maximum bytes read from a peer's keyspace text. No configuration is larger. */
const TEXT_BYTES_MAX = 256 * 1024;

export class KeyspaceAgreement {
  readonly #log: Log;
  readonly #text: string;
  readonly #request: Buffer;
  readonly #differences = new Map<NodeId, string>();
  readonly #ns = new Map<NodeId, readonly number[]>();
  readonly #writeZones = new Map<NodeId, number>();

  constructor(
    log: Log,
    private readonly changes: QuorumChanges,
  ) {
    this.#log = log;
    this.#text = changes.text;
    const text = Buffer.from(this.#text, 'latin1');
    this.#request = Buffer.concat([createHash('sha256').update(text).digest(), text]);
  }

  /** The peers whose last reported keyspaces differ from this node's, each with a description of the difference. */
  differences(): ReadonlyMap<NodeId, string> {
    return this.#differences;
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
    const hasText = body.length > DIGEST_BYTES;
    const isSame = body.subarray(0, DIGEST_BYTES).equals(this.#request.subarray(0, DIGEST_BYTES));
    // The requester may write before this node has a link to it.
    if (hasText && !isSame) this.changes.noteWriter(body.toString('latin1', DIGEST_BYTES, TEXT_BYTES_MAX));
    const { unfilled } = this.changes;
    if (hasText && unfilled.length > 0) reply(encode(prefixed(UNFILLED, KEYSPACE_TEXTS), [this.#text, ...unfilled]));
    else if (isSame) reply(Buffer.of(SAME));
    else reply(Buffer.concat([Buffer.of(OTHER), Buffer.from(this.#text, 'latin1')]));
  };

  /** Compares the keyspaces with a peer. Resolves to whether it has responded. Never rejects. */
  async compare(peer: Peer): Promise<boolean> {
    let reply: Buffer | string = 'timeout';
    while (reply === 'timeout') reply = await queryPeer(peer, QUERY_KIND.keyspaces, this.#request);
    const [text, ...unfilled] = typeof reply === 'string' ? [] : this.#textsIn(reply);
    if (text === undefined) return false;
    this.changes.noteReport(peer.id, { current: text, unfilled });
    this.#ns.set(peer.id, replicationFactorsIn(text));
    this.#writeZones.set(peer.id, writeZonesIn(text));
    this.#record(peer, keyspaceDifference(this.#text, text));
    return true;
  }

  #textsIn(reply: Buffer): readonly string[] {
    if (reply.length === 0) return [];
    if (reply[0] === UNFILLED) return tryDecode(() => decode(KEYSPACE_TEXTS, reply.subarray(1))) ?? [];
    return [reply[0] === SAME ? this.#text : reply.toString('latin1', 1, TEXT_BYTES_MAX)];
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
