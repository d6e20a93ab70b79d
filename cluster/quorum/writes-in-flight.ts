/**
 * HOT PATH. How much of what clients write is on its way through this node: from the moment that a put begins until its client has
 * been answered and the last of the peers that it was sent to has answered or was given up, not only W of them. Who hands writes in
 * waits while there is no room, so that neither the links to peers, nor their stores, nor memory get more than they can do away with
 * in time. What waits for the own store after that is the own replica's to bound.
 *
 * How much that is, is found out: the room shrinks while writes that use most of it take long to be acknowledged, and grows again,
 * slowly, while they do not. Waiting here does no harm; a write that waits for its replicas is given up after the request timeout.
 */
import type { Replica } from '../replica/replica.js';
import {
  WRITE_BYTES_IN_FLIGHT_MAX,
  WRITE_BYTES_IN_FLIGHT_MIN,
  WRITE_LIMIT_GROWTH,
  WRITE_LIMIT_SHRINKS_TO,
  WRITE_OVERHEAD_BYTES,
  WRITE_SHARE_MAX,
  WRITE_TIMEOUT_SHARE,
  WRITES_IN_FLIGHT_MAX,
  WRITES_IN_FLIGHT_MIN,
} from './limits.js';

/** Writes that have begun between two calls of `whenAnswered`. */
export interface WriteAge {
  unanswered: number;
  readonly heard: (() => void)[];
}

export class WritesInFlight {
  /** Bytes of the values, plus an amount for each write. */
  bytes = 0;
  readonly #tookMaxUs: number;
  readonly #replica: Pick<Replica, 'isBehind' | 'memoryBytesMax'>;
  #roomBytes = WRITE_BYTES_IN_FLIGHT_MAX;
  /** When the room shrank last. */
  #shrankUs = 0;
  /** How many are under way, and may be: short ones take time too, where the machine is busy or slow. */
  #count = 0;
  #countMax = 2 * WRITES_IN_FLIGHT_MIN;
  #countShrankUs = 0;
  #isAwaited = false;
  #age: WriteAge = { unanswered: 0, heard: [] };
  /** The present one comes last. */
  #ages: readonly WriteAge[] = [this.#age];
  #cameRoom: () => void = () => undefined;

  /** `replica`: this node's own. Peers have as much memory, and take writes of several coordinators. */
  constructor(replica: Pick<Replica, 'isBehind' | 'memoryBytesMax'>, requestTimeoutMs: number) {
    this.#replica = replica;
    this.#tookMaxUs = requestTimeoutMs * 1000 * WRITE_TIMEOUT_SHARE;
  }

  /** How many bytes may be under way now. */
  get roomBytes(): number {
    return Math.min(this.#roomBytes, this.#replica.memoryBytesMax * WRITE_SHARE_MAX);
  }

  /** Calls `done` once all writes have been acknowledged or given up that have begun by now. */
  whenAnswered(done: () => void): void {
    let left = 1;
    const answered = (): void => {
      if (--left === 0) done();
    };
    for (const age of this.#ages) {
      if (age.unanswered === 0) continue;
      left++;
      age.heard.push(answered);
    }
    this.#age = { unanswered: 0, heard: [] };
    this.#ages = [...this.#ages.filter(({ unanswered }) => unanswered > 0), this.#age];
    answered();
  }

  /** A write begins to wait for its acknowledgements. To be handed to `isAnswered`. */
  awaits(): WriteAge {
    this.#age.unanswered++;
    return this.#age;
  }

  isAnswered(age: WriteAge): void {
    if (--age.unanswered > 0) return;
    for (const heard of age.heard.splice(0)) heard();
  }

  /** Whether further writes should wait. A write that begins anyway is taken if the replicas can. */
  get isFull(): boolean {
    return this.bytes >= this.roomBytes || this.#count >= this.#countMax || this.#replica.isBehind;
  }

  /** A write begins, with a value of this length. `end` must follow with the same number. */
  begin(valueBytes: number): void {
    this.#count++;
    this.bytes += valueBytes + WRITE_OVERHEAD_BYTES;
  }

  end(valueBytes: number): void {
    this.#count--;
    this.bytes -= valueBytes + WRITE_OVERHEAD_BYTES;
    if (!this.#isAwaited || this.isFull) return;
    this.#isAwaited = false;
    this.#cameRoom();
  }

  /** A write was acknowledged or given up at `nowUs` (monotonic), `us` after it began. */
  took(us: number, nowUs: number): void {
    if (us <= this.#tookMaxUs) {
      if (this.#countMax < WRITES_IN_FLIGHT_MAX && this.#count * 2 >= this.#countMax) this.#countMax++;
    } else if (nowUs - us >= this.#countShrankUs) {
      this.#countShrankUs = nowUs;
      const fewer = Math.min(this.#count, this.#countMax) * WRITE_LIMIT_SHRINKS_TO;
      this.#countMax = Math.max(WRITES_IN_FLIGHT_MIN, Math.floor(fewer));
    }
    if (this.bytes * 2 < this.roomBytes) return;
    if (us <= this.#tookMaxUs) {
      this.#roomBytes = Math.min(WRITE_BYTES_IN_FLIGHT_MAX, this.#roomBytes + WRITE_LIMIT_GROWTH);
    } else if (nowUs - us >= this.#shrankUs) {
      // Writes that began before the room shrank say nothing about the present room.
      this.#shrankUs = nowUs;
      this.#roomBytes = Math.max(WRITE_BYTES_IN_FLIGHT_MIN, this.roomBytes * WRITE_LIMIT_SHRINKS_TO);
    }
  }

  /** Calls `cameRoom` once for each `awaitRoom`, during the `end` of a write after which there is room. */
  onRoom(cameRoom: () => void): void {
    this.#cameRoom = cameRoom;
  }

  /** Somebody waits. A replica that was behind can catch up without a call, so check from time to time. */
  awaitRoom(): void {
    this.#isAwaited = true;
  }
}
