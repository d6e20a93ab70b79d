/** Reads a key in the format of Redis 7.0, which every target of `MIGRATE` accepts. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { DUMPED, type DumpedKey, decodeDumped } from '../../datatypes/dumped-key.js';
import { dumpedValue, expiringFields } from '../../datatypes/rdb/stored-value.js';
import { readElements, readMerged } from '../key-access.js';
import { expiryOf, visibleValueOf } from '../merged-key.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';

interface Dump {
  readonly dumped: DumpedKey;
  readonly expiryMs: number;
  /** Whether the key has other live values, which the payload lacks. */
  readonly hasSiblings: boolean;
}

/** Returns undefined if the key is missing. A large collection is serialised by its leader. */
export function* readDumped(server: Server, keys: Keys, address: Address): Steps<Dump | undefined> {
  let key = yield* readMerged(server, keys, address);
  const expiryMs = expiryOf(key);
  const hasSiblings = key.isLarge ? key.hasSiblings : key.held.siblings.length > 0;
  if (key.isLarge) {
    const response = yield* readElements(keys, address, 'dump');
    if (response === undefined) return undefined;
    if (response[0] === DUMPED) return { dumped: decodeDumped(response), expiryMs, hasSiblings };
    // If the collection has become small in the meantime, the leader returns its elements instead of a payload.
    key = key.withElements(response);
  }
  const stored = visibleValueOf(key);
  if (stored === undefined) return undefined;
  const nowMs = keys.nowMs();
  const dumped = { payload: dumpedValue(stored, nowMs), expiringFields: () => expiringFields(stored, nowMs) };
  return { dumped, expiryMs, hasSiblings };
}
