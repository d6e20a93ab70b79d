/**
 * Checks whether all nodes have the same keyspaces. Each node reads them from its own configuration, so they can
 * differ. N, R and W then depend on the coordinator, and R + W > N may hold nowhere. This can't be refused, because a
 * change of the configuration reaches one node after the other. But it is reported.
 *
 * Asked on each new link. If a node is restarted with other keyspaces, its links are new too:
 *
 * ```
 *   question   digest 32: SHA-256 of the asker's rows (`keyspaceText`)
 *   answer     u8 1: the same rows
 *              u8 2, the rows of the one that was asked
 * ```
 */
import { createHash } from 'node:crypto';
import type { Log } from '../../ports/log.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { keyspaceDifference, keyspaceText } from './keyspace-text.js';
import type { KeyspaceRow } from './keyspaces.js';
import { KEYSPACE_DIFFERENCE_CHARS_MAX } from './limits.js';

const SAME = 1;
const OTHER = 2;
/** Most bytes that are read of a peer's keyspaces. No configuration has more. */
const TEXT_BYTES_MAX = 256 * 1024;

export class KeyspaceAgreement {
  readonly #log: Log;
  readonly #text: string;
  readonly #digest: Buffer;
  readonly #differences = new Map<NodeId, string>();

  constructor(log: Log, rows: readonly KeyspaceRow[]) {
    this.#log = log;
    this.#text = keyspaceText(rows);
    this.#digest = createHash('sha256').update(this.#text, 'latin1').digest();
  }

  /** The nodes that had different keyspaces when they last told them, with the differences. */
  differences(): ReadonlyMap<NodeId, string> {
    return this.#differences;
  }

  /** Answers `QUERY_KIND.keyspaces`. */
  readonly answer: AnswerQuery = (_from, body, answer) => {
    if (body.equals(this.#digest)) answer(Buffer.of(SAME));
    else answer(Buffer.concat([Buffer.of(OTHER), Buffer.from(this.#text, 'latin1')]));
  };

  /** Compares the keyspaces with a peer on a new link. Never rejects. */
  async compare(peer: Peer): Promise<void> {
    let answer: Buffer | string = 'timeout';
    while (answer === 'timeout') answer = await ask(peer, QUERY_KIND.keyspaces, this.#digest);
    if (typeof answer === 'string' || answer.length === 0) return;
    const isSame = answer.readUInt8(0) === SAME;
    this.#learn(peer, isSame ? '' : keyspaceDifference(this.#text, answer.toString('latin1', 1, TEXT_BYTES_MAX)));
  }

  #learn({ id, address }: Peer, whole: string): void {
    const rows = whole.slice(0, KEYSPACE_DIFFERENCE_CHARS_MAX);
    const before = this.#differences.get(id) ?? '';
    if (rows === before) return;
    const fields = { node: id, peer: `${address.host}:${address.port}`, rows };
    if (rows === '') {
      this.#differences.delete(id);
      this.#log.info(fields, 'the keyspaces of a peer are the same as here again');
    } else {
      this.#differences.set(id, rows);
      this.#log.warn(fields, 'the keyspaces of a peer differ from those of this node: quorums may not overlap');
    }
  }
}
