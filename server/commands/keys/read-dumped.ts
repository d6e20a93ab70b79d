/** Reads a key in the format of Redis 7.0, which every target of `MIGRATE` accepts. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { DUMPED, type DumpedKey, decodeDumped } from '../../datatypes/dumped-key.js';
import { dumpedValue, expiringFields } from '../../datatypes/rdb/stored-value.js';
import { readLarge } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';
import { visibleValueOf } from './object.js';

/**
 * A large collection is serialised by its leader. `object` has the lifetime of a `readRow` result; the payload may be
 * retained.
 */
export function* readDumped(
  server: Server,
  keys: Keys,
  address: Address,
): Steps<{ readonly dumped?: DumpedKey; readonly object?: ObjectBytes }> {
  const { object, response } = yield* readLarge(keys, address, 'dump');
  if (response?.[0] === DUMPED) return { dumped: decodeDumped(response), object };
  // If the collection has become small in the meantime, the leader returns its elements instead of a payload.
  const stored = response ? { value: response, isCollection: true } : visibleValueOf(server, address, object);
  const nowMs = server.clock.nowMs();
  const dumped = stored && { payload: dumpedValue(stored, nowMs), expiringFields: () => expiringFields(stored, nowMs) };
  return { dumped, object };
}
