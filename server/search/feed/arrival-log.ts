/**
 * HOT PATH. The latest *arrivals* in a node's indexes: the changes of keys about which an earlier comparison of the
 * replicas proves nothing. `../coordination/README.md` has the argument.
 */

import { ARRIVAL_BYTES, ARRIVAL_LOG_BYTES } from '../limits.js';

interface Arrival {
  readonly indexId: string;
  readonly key: string;
  readonly shard: number;
  /** The counter of a new small key's write. 0 for other arrivals, which no counter vouches for. */
  readonly writtenAt: number;
}

export class ArrivalLog {
  /** Positions count bytes. `#newer` begins at `#middle`. */
  #end = 1;
  #middle = 1;
  #older: Arrival[] = [];
  #newer: Arrival[] = [];
  #lastMark = Number.NEGATIVE_INFINITY;

  /** Returns the current position, which is never 0. */
  mark(): number {
    this.#lastMark = this.#end;
    return this.#end;
  }

  add(arrival: Arrival): void {
    this.#end += bytesOf(arrival);
    if (this.#end - this.#lastMark > 2 * ARRIVAL_LOG_BYTES) {
      this.#older.length = this.#newer.length = 0;
      this.#middle = this.#end;
      return;
    }
    this.#newer.push(arrival);
    if (this.#end - this.#middle < ARRIVAL_LOG_BYTES) return;
    [this.#older, this.#newer, this.#middle] = [this.#newer, [], this.#end];
  }

  /** Undefined if the log does not reach back to the mark. */
  since(mark: number): Arrival[] | undefined {
    const arrivals: Arrival[] = [];
    let position = this.#end;
    for (const part of [this.#newer, this.#older]) {
      for (let at = part.length - 1; at >= 0 && position > mark; at--) {
        arrivals.push(part[at]);
        position -= bytesOf(part[at]);
      }
    }
    return position === mark ? arrivals : undefined;
  }
}

function bytesOf({ key }: Arrival): number {
  return ARRIVAL_BYTES + key.length;
}
