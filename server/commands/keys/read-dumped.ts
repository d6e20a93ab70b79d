/** Reads a key as `DUMP` and `MIGRATE` give it. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { DUMPED, type DumpedKey, decodeDumped } from '../../datatypes/dumped-key.js';
import { dumpedValue, expiringFields } from '../../datatypes/rdb/stored-value.js';
import { readLarge } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';
import { shownOf } from './object.js';

/** The leader of a large collection makes its payload. `object` is as from `readRow`; the payload stays valid. */
export function* readDumped(
  server: Server,
  keys: Keys,
  address: Address,
): Steps<{ readonly dumped?: DumpedKey; readonly object?: ObjectBytes }> {
  const { object, answer } = yield* readLarge(keys, address, 'dump');
  if (answer?.[0] === DUMPED) return { dumped: decodeDumped(answer), object };
  // A collection that has become small meanwhile is answered with all its elements.
  const stored = answer ? { value: answer, isCollection: true } : shownOf(server, address, object);
  const nowMs = server.clock.nowMs();
  const dumped = stored && { payload: dumpedValue(stored, nowMs), expiringFields: () => expiringFields(stored, nowMs) };
  return { dumped, object };
}
