/** `DUMP key VERSION n`: returns a key's value, expiry and siblings from a single read, encoded for RDB version n. */

import { DUMP_ID_BYTES } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { DUMP_PIECE, decodePiece } from '../../datatypes/dump-pieces.js';
import { decodeVersioned } from '../../datatypes/dumped-key.js';
import { versionedValue } from '../../datatypes/rdb/stored-value.js';
import { uncheckedString } from '../../datatypes/rdb/value-payload.js';
import type { Call } from '../command.js';
import { fail } from '../command-error.js';
import { inspect, readElements, readMerged } from '../key-access.js';
import { expiryOf, type MergedKey, visibleValueOf } from '../merged-key.js';
import type { Steps } from '../program.js';
import type { Reply } from '../reply.js';
import { keepsSiblings } from '../visible-sibling.js';

const START = '0';
const CURSOR = /^([0-9a-f]{16})-([1-9]\d{0,14})$/;
/** A checksum of a longer string would delay other clients. */
const CHECKED_BYTES_MAX = 128 * 1024;
const BAD_CURSOR = 'ERR invalid cursor';
const INTERRUPTED = 'ERR the dump was interrupted: start again with cursor 0';

/**
 * `DUMP key VERSION n`. Replies null, or `[payload, expiry, [loss, …], [sibling, expiry, …]]`, where each loss names
 * data that this RDB version cannot represent. Expiries are Unix times in ms, or 0 for none.
 */
export function* dumpVersion(call: Call, keys: Keys, address: Address, version: number): Steps<Reply[] | undefined> {
  const { server } = call;
  const dumped = yield* readVersioned(keys, address, version, yield* readMerged(server, keys, address));
  server.statistics.countLookup(dumped !== undefined);
  return replyOf(call, address, dumped);
}

/**
 * `DUMP key VERSION n CURSOR cursor`. The reply ends with the next cursor, or with 0. The payloads of all replies join
 * to one without a checksum. The first has the expiry, and the first with a payload has the losses. Exports
 * use this form, so it does not count as a keyspace hit.
 */
export function* dumpPiece(
  call: Call,
  keys: Keys,
  address: Address,
  version: number,
  cursor: string,
): Steps<Reply[] | undefined> {
  const { server } = call;
  const [, id, number] =
    cursor === START
      ? ['', server.random.bytes(DUMP_ID_BYTES).toString('hex'), '0']
      : (CURSOR.exec(cursor) ?? fail(BAD_CURSOR));
  const key = yield* readMerged(server, keys, address);
  const hasPieces = key.isLarge && keys.missing === undefined;
  const words = [DUMP_PIECE, ...[`${version}`, id, number].map((word) => Buffer.from(word))];
  const piece = hasPieces ? decodePiece(yield* inspect(keys, address, words, false)) : undefined;
  if (piece === undefined && cursor !== START) fail(INTERRUPTED);
  if (piece === 'missing') return replyOf(call, address, undefined);
  const dumped = piece ? { key, ...piece } : (longString(key) ?? (yield* readVersioned(keys, address, version, key)));
  const reply = replyOf(call, address, dumped);
  return reply && [...reply, piece?.isLast === false ? `${piece.id}-${Number(number) + 1}` : START];
}

function replyOf({ server, slot }: Call, address: Address, dumped: VersionedKey | undefined): Reply[] | undefined {
  if (dumped === undefined) return undefined;
  const { key, payload, losses } = dumped;
  const siblings = key.type === 'string' ? key.held.siblings.filter(({ kind }) => kind === undefined) : [];
  // Siblings count as lost only in keyspaces that expose them. In others, reads return the newest value anyway.
  const lost = siblings.length > 0 && keepsSiblings(server, address) ? [...losses, 'siblings'] : losses;
  slot.readBytes = payload.length;
  return [payload, expiryOf(key), lost, siblings.flatMap((sibling) => [sibling.value, sibling.expiryMs])];
}

type VersionedKey = ReturnType<typeof versionedValue> & { readonly key: MergedKey };

function longString(key: MergedKey): VersionedKey | undefined {
  const stored = key.type === 'string' ? visibleValueOf(key) : undefined;
  if (stored === undefined || stored.value.length <= CHECKED_BYTES_MAX) return undefined;
  return { key, payload: uncheckedString(stored.value), losses: [] };
}

function* readVersioned(
  keys: Keys,
  address: Address,
  version: number,
  key: MergedKey,
): Steps<VersionedKey | undefined> {
  if (key.isLarge) {
    const response = yield* readElements(keys, address, `dump-${version}`);
    return response && { key, ...decodeVersioned(response) };
  }
  const stored = visibleValueOf(key);
  return stored && { key, ...versionedValue(stored, version, keys.nowMs()) };
}
