/**
 * A partition of another node, page by page, in the order of (db, key). Little-endian.
 *
 * ```
 *   question:  partition u16 | begin u8: 0, at the first key; 1, behind: db u8 | key | N u8, or nothing: keys of every N
 *   answer:    more u8 | rows until the end: db u8 | key | object     (empty: the node can't tell)
 *              more: 0, that was the end; 1, ask on behind the last row; 2, behind: db u8 | key, before the rows
 *   key, object: length u32, then that many bytes
 * ```
 */

import { PULL_BYTES_MAX, PULL_LOOKED_MAX, PULL_ROWS_MAX } from '../background/limits.js';
import { FieldWriter, readFields } from '../bytes/byte-fields.js';
import type { Keyspaces } from '../placement/keyspaces/keyspaces.js';
import { StoreError } from '../ports/store.js';
import { Address, type KeyMark } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { Replica } from '../storage/replica/replica.js';
import { objectFault } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';
import { MARK } from '../wire/row-fields.js';

const END = 0;
const BEHIND_LAST_ROW = 1;
const BEHIND_MARK = 2;

export interface PulledRow {
  readonly address: Address;
  readonly object: Buffer;
}

export interface PulledPage {
  readonly rows: readonly PulledRow[];
  /** The next page begins after this. Undefined if this was the last one. */
  readonly next: KeyMark | undefined;
}

/** A page that a peer has received. */
export interface GivenPage {
  readonly partition: Partition;
  /** Undefined: keys of every N. */
  readonly n: number | undefined;
  readonly rows: number;
  readonly bytes: number;
  readonly isLast: boolean;
}

interface PullQuestion {
  readonly partition: Partition;
  readonly after: KeyMark | undefined;
  readonly n: number | undefined;
}

/**
 * Answers `QUERY_KIND.pull` from a replica that serves the partition. `gave` is called for every page.
 */
export function answerPull(
  replica: Replica,
  keyspaces: Keyspaces,
  partitionCount: number,
  gave?: (to: NodeId, page: GivenPage) => void,
): AnswerQuery {
  return (from, body, answer) => {
    const asked = readQuestion(body, partitionCount);
    if (asked === undefined || !replica.serves(asked.partition)) {
      answer(Buffer.alloc(0));
      return;
    }
    readPage(replica, keyspaces, asked).then(
      ({ page, rows, isLast }) => {
        gave?.(from, { partition: asked.partition, n: asked.n, rows, bytes: page.length, isLast });
        answer(page);
      },
      (error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        answer(Buffer.alloc(0));
      },
    );
  };
}

/**
 * The page after `after` of the peer's copy, with the keys of N = `n`, or with all. Undefined if the peer can't answer
 * now. Never rejects.
 */
export async function pullPage(
  peer: Peer,
  partition: Partition,
  after: KeyMark | undefined,
  n?: number,
): Promise<PulledPage | undefined> {
  const answer = await ask(peer, QUERY_KIND.pull, question(partition, after, n));
  return typeof answer === 'string' ? undefined : readAnswer(answer, partition);
}

/** Passes every row of the peer's copy to `take`, a page at a time. Returns whether all rows came. */
export async function pullPartition(
  peer: Peer,
  partition: Partition,
  take: (rows: readonly PulledRow[]) => Promise<boolean>,
): Promise<boolean> {
  let after: KeyMark | undefined;
  for (;;) {
    const page = await pullPage(peer, partition, after);
    if (page === undefined || !(await take(page.rows))) return false;
    after = page.next;
    if (after === undefined) return true;
  }
}

async function readPage(
  replica: Replica,
  keyspaces: Keyspaces,
  { partition, after, n }: PullQuestion,
): Promise<{ page: Buffer; rows: number; isLast: boolean }> {
  const writer = new FieldWriter();
  let rows = 0;
  let bytes = 0;
  let looked = 0;
  let end: KeyMark | undefined;
  await replica.scans.scanPartition(
    partition,
    (scanned) => {
      for (const { address, record } of scanned) {
        const { db, key } = address;
        if (n === undefined || keyspaces.ofRow(address).n === n) {
          const length = objectLength(record);
          writer.u8(db).text(key).bytes(record.subarray(0, length));
          rows++;
          bytes += key.length + length;
        }
        looked++;
        if (rows < PULL_ROWS_MAX && bytes < PULL_BYTES_MAX && looked < PULL_LOOKED_MAX) continue;
        end = address;
        return false;
      }
      return true;
    },
    after,
  );
  return { page: Buffer.concat([headerOf(end, n), writer.finish()]), rows, isLast: end === undefined };
}

/**
 * Where the next page begins. An asker without an N knows no marks and needs none, because its pages contain every row
 * that was read.
 */
function headerOf(end: KeyMark | undefined, n: number | undefined): Buffer {
  if (end === undefined) return Buffer.of(END);
  if (n === undefined) return Buffer.of(BEHIND_LAST_ROW);
  return new FieldWriter().u8(BEHIND_MARK).u8(end.db).text(end.key).finish();
}

function question(partition: Partition, after: KeyMark | undefined, n: number | undefined): Buffer {
  const writer = new FieldWriter().u16(partition);
  MARK.write(writer, after);
  return (n === undefined ? writer : writer.u8(n)).finish();
}

function readQuestion(body: Buffer, partitionCount: number): PullQuestion | undefined {
  return readFields(body, (reader) => {
    const partition = reader.u16() as Partition;
    const after = MARK.read(reader);
    const n = reader.isAtEnd() ? undefined : reader.u8();
    reader.end();
    return partition < partitionCount ? { partition, after, n } : undefined;
  });
}

function readAnswer(answer: Buffer, partition: Partition): PulledPage | undefined {
  return readFields(answer, (reader) => {
    const more = reader.u8();
    const mark = more === BEHIND_MARK ? { db: reader.u8(), key: reader.text() } : undefined;
    const rows: PulledRow[] = [];
    while (!reader.isAtEnd()) {
      const row = { address: new Address(partition, reader.u8(), reader.text()), object: reader.bytes() };
      if (objectFault(row.object) !== undefined) return undefined;
      rows.push(row);
    }
    return { rows, next: more === BEHIND_LAST_ROW ? rows.at(-1)?.address : mark };
  });
}
