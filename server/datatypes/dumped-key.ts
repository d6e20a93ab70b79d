/**
 * `DUMP` of a loaded collection. The node that has it in memory builds the payload and responds with:
 *
 * ```
 *   `$` | length of the payload u32 | payload | (expiry f64 | length u32 | name) …          the fields that expire
 *   `%` | losses, one bit for each index in `LOSSES`, u8 | payload                          for `DUMP … VERSION`
 * ```
 */

import type { Work } from '../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../cluster/versioning/collection.js';
import { type DumpSource, LOSSES, type Loss, RDB_VERSION } from './rdb/rdb-codec.js';
import { versionedPayload } from './rdb/value-payload.js';
import { eachOf } from './work.js';

/** The tag byte `$`, which never starts an encoded collection or an error reply. */
export const DUMPED = 36;
const VERSIONED = 37;
const VERSIONED_FORM = /^dump-(\d+)$/;
const HEADER_BYTES = 5;
const FIELD_HEADER_BYTES = 12;

export interface DumpedKey {
  readonly payload: Buffer;
  /** Returns the hash fields that have a TTL, grouped by expiry time. The payload omits these times. */
  expiringFields(): ReadonlyMap<number, readonly Buffer[]>;
}

export interface VersionedKey {
  readonly payload: Buffer;
  readonly losses: readonly Loss[];
}

/** Builds the response as a list of buffers. `form` is `dump` or `dump-<RDB version>`. */
export function dumpLoaded(type: CollectionType, open: DumpSource, form: string, nowMs: number): Work<Buffer[]> {
  const version = VERSIONED_FORM.exec(form)?.[1];
  if (version === undefined) return dumpPlain(type, open);
  return dumpVersioned(type, open, Number(version), nowMs);
}

function* dumpVersioned(type: CollectionType, open: DumpSource, version: number, nowMs: number): Work<Buffer[]> {
  const { pieces, losses } = yield* versionedPayload(type, open, version, nowMs);
  return [Buffer.of(VERSIONED, encodeLosses(losses)), ...pieces];
}

export function encodeLosses(losses: readonly Loss[]): number {
  return losses.reduce((sum, loss) => sum | (1 << LOSSES.indexOf(loss)), 0);
}

export function decodeLosses(bits: number): Loss[] {
  return LOSSES.filter((_loss, index) => (bits >> index) & 1);
}

/** Decodes a `%` response without copying the payload. */
export function decodeVersioned(response: Buffer): VersionedKey {
  return { payload: response.subarray(2), losses: decodeLosses(response[1]) };
}

function* dumpPlain(type: CollectionType, open: DumpSource): Work<Buffer[]> {
  const { pieces: payload, losses } = yield* versionedPayload(type, open, RDB_VERSION.redis70, 0);
  const fields: Buffer[] = [];
  yield* eachOf(losses.includes('field-ttls') ? open.each() : [], (field) => {
    if (field.expiryMs !== 0) fields.push(encodeField(field));
  });
  const header = Buffer.alloc(HEADER_BYTES, DUMPED);
  header.writeUInt32LE(
    payload.reduce((bytes, { length }) => bytes + length, 0),
    1,
  );
  return [header, ...payload, ...fields];
}

function encodeField({ name, expiryMs }: Element): Buffer {
  const bytes = Buffer.allocUnsafe(FIELD_HEADER_BYTES + name.length);
  bytes.write(name, bytes.writeUInt32LE(name.length, bytes.writeDoubleLE(expiryMs)), 'latin1');
  return bytes;
}

/** Decodes a `$` response. The result shares memory with it. */
export function decodeDumped(response: Buffer): DumpedKey {
  const end = HEADER_BYTES + response.readUInt32LE(1);
  const expiringFields = (): Map<number, Buffer[]> => {
    const byTime = new Map<number, Buffer[]>();
    for (let at = end; at < response.length;) {
      const expiryMs = response.readDoubleLE(at);
      const next = at + FIELD_HEADER_BYTES + response.readUInt32LE(at + 8);
      const fields = byTime.get(expiryMs) ?? [];
      fields.push(response.subarray(at + FIELD_HEADER_BYTES, next));
      byTime.set(expiryMs, fields);
      at = next;
    }
    return byTime;
  };
  return { payload: response.subarray(HEADER_BYTES, end), expiringFields };
}
