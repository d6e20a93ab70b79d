/**
 * Writes values where there is nothing, as if that had been done at an earlier time. Who has seen then that a database was empty need not
 * read its keys one by one: what others have written since is newer, and stays.
 */

import type { Governor } from '../background/governor.js';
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
import type { Change } from '../updates/change.js';
import { encodeReplacing } from '../versioning/encoded.js';

/** A string for a key that may be missing. */
export interface Gap {
  readonly address: Address;
  readonly value: Buffer;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
}

/** `kept`: how many keys were seen to be there, and stay. */
export type GapsFilled = (failure: Failure | undefined, kept: number) => void;

const STOPPED: Failure = { code: 'StoreFailed', reason: 'the node stops' };
const FLUSHED: Failure = { code: 'Refused', reason: 'the database was flushed since the token was given' };

/** For one of its units, background work takes as long as this does for so many keys. */
const ROWS_A_UNIT = 8;
const ROWS_AT_ONCE = 100;

export class GapFilling {
  readonly #node: SessionDependencies;
  readonly #governor: Governor;

  /** `putLatency`: hears how long the writes take. What clients wait for is not among them, and slows them down. */
  constructor(node: SessionDependencies, governor: Governor, putLatency: LatencyRecorder) {
    this.#node = { ...node, quorum: { ...node.quorum, putLatency } };
    this.#governor = governor;
  }

  /** `counter`: this node has minted it at that time, for nothing else. */
  fill(rows: readonly Gap[], counter: number, done: GapsFilled): void {
    let kept = 0;
    const partEnded = afterAll(Math.ceil(rows.length / ROWS_AT_ONCE), (failure) => done(failure, kept));
    const ended: GapsFilled = (failure, keptOfThese) => {
      kept += keptOfThese;
      partEnded(failure);
    };
    for (let from = 0; from < rows.length; from += ROWS_AT_ONCE) {
      const some = rows.slice(from, from + ROWS_AT_ONCE);
      void this.#governor.admit('copies', Math.ceil(some.length / ROWS_A_UNIT)).then((goes) => {
        if (goes) fillGaps(this.#node, some, counter, ended);
        else ended(STOPPED, 0);
      });
    }
  }
}

function fillGaps(routing: SessionDependencies, rows: readonly Gap[], counter: number, done: GapsFilled): void {
  const { quorum: node, strict, table } = routing;
  const { replica } = node;
  // Replicas drop what is older than a flush.
  if (rows.some(({ address }) => counter <= replica.flushedUpTo(address.db))) {
    done(FLUSHED, 0);
    return;
  }
  const here = rows.flatMap(({ address }) => (isPrimary(node, address) ? address : []));
  whenKnown(replica, here, () => {
    const together: RowPut[] = [];
    const others: Gap[] = [];
    for (const row of rows) {
      const { address, value, expiryMs } = row;
      const isGap = isPrimary(node, address) && replica.peek(address) === null && !table.isLocked(address.name);
      if (!isGap || strict.covers(address)) {
        others.push(row);
        continue;
      }
      const written = { tombstone: false, expiryMs, value };
      const made = encodeReplacing(undefined, replica.mintingActor(null), counter, written);
      together.push({ address, context: undefined, written: [], made });
    }
    let kept = 0;
    const ended = afterAll(1 + others.length, (failure) => done(failure, kept));
    // These need a look at what replicas hold.
    const apart = new Session(routing);
    for (const gap of others) {
      apart.modify(gap.address, ifAbsent(gap), undefined, (_state, failure, applied) => {
        if (failure === undefined && !applied) kept++;
        ended(failure);
      });
    }
    replicate(node, together, {}, ended);
  });
}

function ifAbsent({ value, expiryMs }: Gap): Change {
  return {
    kind: 'set',
    condition: 'absent',
    keepExpiry: false,
    expiryMs,
    value,
    context: undefined,
    answersPrevious: false,
  };
}
