import type { Address } from '../../../cluster/ring/address.js';
import type { ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import { RequestMemory } from '../../protocol/resp/request-bytes.js';
import {
  TRANSACTION_ARGUMENT_BYTES,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_PIECE_BYTES,
  TRANSACTION_REQUESTS_MAX,
  WATCHED_BYTES_MAX,
  WATCHED_KEYS_MAX,
} from './limits.js';

/** A message that a transaction or a script publishes. */
export interface Outgoing {
  readonly kind: ChannelKind;
  readonly channel: string;
  readonly message: Buffer;
}

/** A watched key, and its state when `WATCH` named it. */
export interface WatchedKey {
  /** The client's number of the database. The address is in the stored database that it meant then. */
  readonly number: number;
  readonly address: Address;
  /** Stands for the versions that the replicas held. */
  readonly state: string;
  /** See `KeyMark`. */
  readonly moment?: number;
}

/** The keys that a client watches until its next `EXEC`. */
export class WatchedKeys {
  readonly keys: WatchedKey[] = [];
  #count = 0;
  #bytes = 0;

  /** Whether all keys are there for which room was made. */
  get isComplete(): boolean {
    return this.keys.length === this.#count;
  }

  /** Makes room for keys that will be added. Returns false if there is not enough room for all of them. */
  expect(names: readonly Buffer[]): boolean {
    const bytes = this.#bytes + bytesOf(names);
    if (this.#count + names.length > WATCHED_KEYS_MAX || bytes > WATCHED_BYTES_MAX) return false;
    this.#count += names.length;
    this.#bytes = bytes;
    return true;
  }
}

/** The requests of a client since `MULTI`. */
export class QueuedRequests {
  readonly requests: Buffer[][] = [];
  /** Whether a request was refused. `EXEC` then runs none of them. */
  isDoomed = false;
  /** One of the requests writes. */
  writes = false;
  /** One of them may take further memory. */
  takesMemory = false;
  #bytes = 0;
  /** How many requests have memory of their own. */
  #kept = 0;
  #memory: RequestMemory | undefined;

  /** Adds a request for `EXEC`. Returns false if there is no room for it. */
  add(args: Buffer[]): boolean {
    this.#bytes += bytesOf(args) + args.length * TRANSACTION_ARGUMENT_BYTES;
    if (this.requests.length >= TRANSACTION_REQUESTS_MAX || this.#bytes > TRANSACTION_BYTES_MAX) return false;
    this.requests.push(args);
    return true;
  }

  /**
   * `EXEC` has not come with the requests so far. They get memory of their own: that which they were read into is much longer, and would be
   * kept for as long as they are.
   */
  keep(): void {
    if (this.#kept === this.requests.length) return;
    this.#memory ??= new RequestMemory(TRANSACTION_PIECE_BYTES);
    const memory = this.#memory;
    for (; this.#kept < this.requests.length; this.#kept++) {
      this.requests[this.#kept] = (this.requests[this.#kept] ?? []).map((argument) => memory.keep(argument));
    }
  }
}

function bytesOf(args: readonly Buffer[]): number {
  return args.reduce((sum, { length }) => sum + length, 0);
}
