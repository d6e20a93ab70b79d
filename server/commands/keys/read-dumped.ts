/** Reads a key as `DUMP` and `MIGRATE` give it. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { ANSWER_PIECE_BYTES } from '../../../cluster/routing/limits.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import { DUMPED, type DumpedKey, decodeDumped } from '../../collections/dumped-key.js';
import { dumpedValue, expiringFields, type StoredValue } from '../../rdb/stored-value.js';
import type { Server } from '../../server.js';
import { readable } from '../shown-sibling.js';
import { getLarge } from '../whole-key.js';
import { shownOf } from './object.js';

/**
 * The payload of a large collection is made where that is open, in steps. `done` gets the key's own row too, and may be called during this call.
 * What it gets is good for that turn; the payload for longer.
 */
export function readDumped(
  server: Server,
  keys: Keys,
  address: Address,
  done: (failure: Failure | undefined, dumped: DumpedKey | undefined, object: ObjectBytes | undefined) => void,
): void {
  getLarge(keys, address, 'dump', (failure, object, answer) => {
    if (answer?.[0] === DUMPED) return done(undefined, decodeDumped(keptOf(answer)), object);
    // A collection that has become small meanwhile is answered with all its elements.
    const stored = answer ? { value: answer, isCollection: true } : shownOf(server, address, readable(server, object));
    done(failure, stored && dumpedOf(stored, server.clock.nowMs()), object);
  });
}

function dumpedOf(stored: StoredValue, nowMs: number): DumpedKey {
  return { payload: dumpedValue(stored, nowMs), expiringFields: () => expiringFields(stored, nowMs) };
}

/** Short answers are in memory that is used again. */
function keptOf(answer: Buffer): Buffer {
  return answer.length > ANSWER_PIECE_BYTES ? answer : Buffer.from(answer);
}
