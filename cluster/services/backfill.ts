/**
 * Writes values for missing keys, backdated to an earlier time. A caller that saw an empty database at that time needs
 * no quorum read per key: anything written since is newer and wins.
 */

import { BULK_ROWS_PER_UNIT } from '../background/limits.js';
import type { Throttle } from '../background/throttle.js';
import type { Failure } from '../failure.js';
import type { LatencyRecorder } from '../ports/latency.js';
import { isPrimary } from '../quorum/key-placement.js';
import { afterAll } from '../quorum/outcome.js';
import { replicate } from '../quorum/replicate.js';
import type { RowPut } from '../quorum/row-put.js';
import type { Address } from '../ring/address.js';
import type { SessionDependencies } from '../routing/session.js';
import { Session } from '../routing/session.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { Update } from '../updates/update.js';
import { encodeReplacing } from '../versioning/encoded.js';

/** A string value to write if its key is missing. */
export interface BackfillRow {
  readonly address: Address;
  readonly value: Buffer;
  /** Absolute expiry time, or 0 for none. */
  readonly expiryMs: number;
}

/** `kept` is the number of keys that were found to exist and left unchanged. */
export type BackfillDone = (failure: Failure | undefined, kept: number) => void;

const STOPPED: Failure = { code: 'StoreFailed', reason: 'the node is stopping' };
const FLUSHED: Failure = { code: 'Refused', reason: 'the database was flushed since the token was given' };

const ROWS_PER_STEP = 100;

export class Backfill {
  readonly #node: SessionDependencies;
  readonly #throttle: Throttle;

  /** `putLatency` records these writes separately from client writes, whose latency is what throttles them. */
  constructor(node: SessionDependencies, throttle: Throttle, putLatency: LatencyRecorder) {
    this.#node = { ...node, quorum: { ...node.quorum, putLatency } };
    this.#throttle = throttle;
  }

  /** `counter` is the backdated version counter. This node must have issued it for this purpose only. */
  fill(rows: readonly BackfillRow[], counter: number, done: BackfillDone): void {
    let kept = 0;
    const partEnded = afterAll(Math.ceil(rows.length / ROWS_PER_STEP), (failure) => done(failure, kept));
    const ended: BackfillDone = (failure, keptOfThese) => {
      kept += keptOfThese;
      partEnded(failure);
    };
    for (let from = 0; from < rows.length; from += ROWS_PER_STEP) {
      const batch = rows.slice(from, from + ROWS_PER_STEP);
      void this.#throttle.admit('copies', Math.ceil(batch.length / BULK_ROWS_PER_UNIT)).then((isAdmitted) => {
        if (isAdmitted) backfill(this.#node, batch, counter, ended);
        else ended(STOPPED, 0);
      });
    }
  }
}

function backfill(
  routing: SessionDependencies,
  rows: readonly BackfillRow[],
  counter: number,
  done: BackfillDone,
): void {
  const { quorum: node, strict, table } = routing;
  const { replica } = node;
  // Replicas would discard writes dated before a flush.
  if (rows.some(({ address }) => counter <= replica.flushedUpTo(address.db))) {
    done(FLUSHED, 0);
    return;
  }
  const localKeys = rows.flatMap(({ address }) => (isPrimary(node, address) ? address : []));
  whenKnown(replica, localKeys, () => {
    const together: RowPut[] = [];
    const others: BackfillRow[] = [];
    for (const row of rows) {
      const { address, value, expiryMs } = row;
      const isAbsent = isPrimary(node, address) && replica.peek(address) === null && !table.isLocked(address.name);
      if (!isAbsent || strict.covers(address)) {
        others.push(row);
        continue;
      }
      const written = { tombstone: false, expiryMs, value };
      const final = encodeReplacing(undefined, replica.mintingActor(null), counter, written);
      together.push({ address, context: undefined, written: [], final });
    }
    let kept = 0;
    const ended = afterAll(1 + others.length, (failure) => done(failure, kept));
    // The remaining rows need a conditional write that checks the replicas.
    const session = new Session(routing);
    for (const row of others) {
      session.modify(row.address, ifAbsent(row), undefined, (_state, failure, applied) => {
        if (failure === undefined && !applied) kept++;
        ended(failure);
      });
    }
    replicate(node, together, {}, ended);
  });
}

function ifAbsent({ value, expiryMs }: BackfillRow): Update {
  return {
    kind: 'set',
    condition: 'absent',
    keepExpiry: false,
    expiryMs,
    value,
    context: undefined,
    returnsPrevious: false,
  };
}
