/** The client side of `DUMP key VERSION n CURSOR cursor`. */

import type { FileHandle } from 'node:fs/promises';
import type { NodeClient } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { BackupSibling } from '../../datatypes/rdb/file-parser.js';
import { appendFooter, FOOTER_BYTES } from '../../datatypes/rdb/payload.js';
import type { Loss } from '../../datatypes/rdb/rdb-codec.js';

const OLD_NODE = /^ERR wrong number of arguments/;
const INTERRUPTED = /^ERR the dump was interrupted/;
const START = '0';
/** How often a key is read before a change of its leader, or its replacement, counts as a failure. */
export const READS_MAX = 8;

type Caller = Pick<NodeClient, 'call'>;

/** Connections to nodes of a release that dumps a key only as a whole. */
const withoutCursors = new WeakSet<Caller>();

export interface KeySnapshot {
  /** The value in `RESTORE` format. */
  readonly payload: Buffer;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  /** Features of the key that the requested RDB version cannot represent. */
  readonly losses: readonly Loss[];
  /** Older concurrent values, newest first. */
  readonly siblings: readonly BackupSibling[];
}

/** A key whose `payload` is only the first piece, unless `rest` is undefined. */
export interface OpenSnapshot extends KeySnapshot {
  /** Yields the further pieces. An error is the last. */
  readonly rest: AsyncIterable<Buffer | Error> | undefined;
}

/** Whether the key must be read again from its start. */
export function isInterrupted(error: Error): boolean {
  return INTERRUPTED.test(error.message);
}

/**
 * Dumps a key for the given RDB version. Resolves to undefined if the key is missing, or to an error if the node
 * refuses.
 */
export async function readSnapshot(
  node: Caller,
  name: Buffer,
  version: number,
): Promise<KeySnapshot | Error | undefined> {
  for (let reads = 1; ; reads++) {
    const snapshot = await openSnapshot(node, name, version);
    if (snapshot === undefined || snapshot instanceof Error) return snapshot;
    const { payload, expiryMs, losses, siblings, rest = [] } = snapshot;
    const pieces = [payload];
    let error: Error | undefined;
    for await (const piece of rest) {
      if (piece instanceof Error) error = piece;
      else pieces.push(piece);
    }
    if (error === undefined) return { payload: withChecksum(pieces), expiryMs, losses, siblings };
    if (!isInterrupted(error) || reads === READS_MAX) return error;
  }
}

/** Like `readSnapshot`, but reads only up to the first bytes of the payload. */
export async function openSnapshot(
  node: Caller,
  name: Buffer,
  version: number,
): Promise<OpenSnapshot | Error | undefined> {
  for (let reads = 1; ; reads++) {
    const first = await readPiece(node, name, version, START);
    if (first === undefined || first instanceof Error) return first;
    let piece: Piece | Error | undefined = first;
    while (piece !== undefined && !(piece instanceof Error) && piece.payload.length === 0 && piece.cursor !== START)
      piece = await readPiece(node, name, version, piece.cursor);
    if (piece instanceof Error && isInterrupted(piece) && reads < READS_MAX) continue;
    if (piece === undefined || piece instanceof Error) return piece;
    const { cursor, ...snapshot } = piece;
    return {
      ...snapshot,
      expiryMs: first.expiryMs,
      rest: cursor === START ? undefined : piecesFrom(node, name, version, cursor),
    };
  }
}

/** Reads all pieces into a file before it yields any. If there is an error, it yields only that. */
export async function* spooled(
  pieces: AsyncIterable<Buffer | Error>,
  open: () => Promise<FileHandle>,
): AsyncGenerator<Buffer | Error, void> {
  const file = await open();
  try {
    const lengths: number[] = [];
    for await (const piece of pieces) {
      if (piece instanceof Error) return yield piece;
      await file.appendFile(piece);
      lengths.push(piece.length);
    }
    let position = 0;
    for (const length of lengths) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, position);
      if (bytesRead < length) return yield new Error('its temporary file is incomplete');
      position += length;
      yield buffer;
    }
  } finally {
    await file.close();
  }
}

interface Piece extends KeySnapshot {
  readonly cursor: string;
}

async function* piecesFrom(
  node: Caller,
  name: Buffer,
  version: number,
  first: string,
): AsyncGenerator<Buffer | Error, void> {
  for (let cursor = first; cursor !== START;) {
    const piece = (await readPiece(node, name, version, cursor)) ?? new Error('a piece of the key is missing');
    if (piece instanceof Error) return yield piece;
    yield piece.payload;
    cursor = piece.cursor;
  }
}

async function readPiece(
  node: Caller,
  name: Buffer,
  version: number,
  cursor: string,
): Promise<Piece | Error | undefined> {
  const option = withoutCursors.has(node) ? [] : ['CURSOR', cursor];
  const reply = await withRetries(() => node.call('DUMP', name, 'VERSION', `${version}`, ...option));
  if (reply === null) return undefined;
  if (reply instanceof Error) {
    if (!OLD_NODE.test(reply.message)) return reply;
    if (option.length === 0 || cursor !== START)
      return new Error('the node runs an earlier release, which can not dump a key exactly: name an upgraded node');
    withoutCursors.add(node);
    return readPiece(node, name, version, cursor);
  }
  const [payload, expiryMs, losses, others, next = START] = reply as [
    Buffer,
    number,
    Buffer[],
    (Buffer | number)[],
    Buffer?,
  ];
  const siblings = Array.from({ length: others.length / 2 }, (_, at) => ({
    value: others[2 * at] as Buffer,
    expiryMs: Number(others[2 * at + 1]),
  }));
  return { payload, expiryMs: Number(expiryMs), losses: losses.map(String) as Loss[], siblings, cursor: `${next}` };
}

/** Redis does not accept a payload without a checksum. */
function withChecksum(pieces: readonly Buffer[]): Buffer {
  const last = pieces[pieces.length - 1];
  if (last.length < FOOTER_BYTES || last.readBigUInt64LE(last.length - 8) !== 0n) return last;
  return appendFooter(
    [...pieces.slice(0, -1), last.subarray(0, -FOOTER_BYTES)],
    last.readUInt16LE(last.length - FOOTER_BYTES),
  );
}
