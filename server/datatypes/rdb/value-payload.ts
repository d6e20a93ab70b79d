/** Builds `DUMP` payloads. */

import { runToCompletion, type Work } from '../../../cluster/collections/key-command.js';
import type { CollectionType, Element } from '../../../cluster/versioning/collection.js';
import { typeModule } from '../../types/table.js';
import { encodedPayload } from './encoded-payload.js';
import { appendFooter, uncheckedFooter } from './payload.js';
import { type DumpSource, RDB_VERSION, type VersionedPayload } from './rdb-codec.js';
import { encodeString } from './rdb-writer.js';
import { STRING_TYPE } from './value-types.js';

export function stringPayload(value: Buffer): Buffer {
  return appendFooter([Buffer.of(STRING_TYPE), ...encodeString(value)]);
}

/** Like `stringPayload`, but without a checksum. */
export function uncheckedString(value: Buffer): Buffer {
  return Buffer.concat([Buffer.of(STRING_TYPE), ...encodeString(value), uncheckedFooter()]);
}

/** Builds the payload for an RDB version, and reports the data that the version cannot represent. */
export function versionedPayload(
  type: CollectionType,
  source: DumpSource,
  version: number,
  nowMs: number,
): Work<VersionedPayload> {
  const { rdb } = typeModule(type);
  return rdb.payload?.(source, version, nowMs) ?? encodedPayload(rdb.encoder(version, nowMs), source.each);
}

/** Builds a payload that Redis 7.0+ can read (8.8+ for arrays). Hash field TTLs are omitted. */
export function dumpedElements(type: CollectionType, elements: readonly Element[]): Buffer {
  return Buffer.concat(
    runToCompletion(versionedPayload(type, { each: () => elements }, RDB_VERSION.redis70, 0)).pieces,
  );
}
