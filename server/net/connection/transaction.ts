import type { Address } from '../../../cluster/ring/address.js';
import type { ChannelKind } from '../../../cluster/services/pubsub/topics.js';
import { RequestMemory } from '../../protocol/resp/request-bytes.js';
import {
  TRANSACTION_ARGUMENT_BYTES,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_CHUNK_BYTES,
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

/** A watched key, and its state at the time of `WATCH`. */
export interface WatchedKey {
  /** The logical database number. `address` uses the stored database that it mapped to at the time. */
  readonly number: number;
  readonly address: Address;
  /** A fingerprint of the versions that the replicas held. */
  readonly state: string;
  /** See `KeySnapshot`. */
  readonly timestamp?: number;
  readonly checksum?: string;
  /** The node's `holdLapses` when the watch began. It is not forwarded. */
  readonly holdLapses?: number;
}

/** The keys that a client watches until its next `EXEC`. */
export class WatchedKeys {
  readonly keys: WatchedKey[] = [];
  /** For each key, ends the hold on its tombstone. */
  readonly holds: (() => void)[] = [];
  /** Also of the keys that are still being read, and so are not in `keys` yet. */
  readonly addresses: Address[] = [];
  #bytes = 0;

  /** Reserves capacity for keys that will be added. Returns false if they would exceed the limits. */
  reserve(addresses: readonly Address[]): boolean {
    const bytes = addresses.reduce((sum, { key }) => sum + key.length, this.#bytes);
    if (this.addresses.length + addresses.length > WATCHED_KEYS_MAX || bytes > WATCHED_BYTES_MAX) return false;
    for (const address of addresses) this.addresses.push(address);
    this.#bytes = bytes;
    return true;
  }

  release(): void {
    for (const end of this.holds.splice(0)) end();
  }
}

/** The requests of a client since `MULTI`. */
export class QueuedRequests {
  readonly requests: Buffer[][] = [];
  /** Whether a request was refused. `EXEC` then runs none of them. */
  isAborted = false;
  /** Whether any queued command may increase memory usage. */
  mayGrowMemory = false;
  #bytes = 0;
  /** Number of requests already copied by `copyArguments`. */
  #copiedCount = 0;
  #memory: RequestMemory | undefined;

  /** Queues a request for `EXEC`. Returns false if it exceeds the transaction limits. */
  add(args: Buffer[]): boolean {
    this.#bytes += bytesOf(args) + args.length * TRANSACTION_ARGUMENT_BYTES;
    if (this.requests.length >= TRANSACTION_REQUESTS_MAX || this.#bytes > TRANSACTION_BYTES_MAX) return false;
    this.requests.push(args);
    return true;
  }

  /**
   * Copies the queued requests into private memory when `EXEC` did not arrive with them. Otherwise they would pin the
   * much larger read buffer.
   */
  copyArguments(): void {
    if (this.#copiedCount === this.requests.length) return;
    this.#memory ??= new RequestMemory(TRANSACTION_CHUNK_BYTES);
    const memory = this.#memory;
    for (; this.#copiedCount < this.requests.length; this.#copiedCount++) {
      this.requests[this.#copiedCount] = (this.requests[this.#copiedCount] ?? []).map((argument) =>
        memory.keep(argument),
      );
    }
  }
}

function bytesOf(args: readonly Buffer[]): number {
  return args.reduce((sum, { length }) => sum + length, 0);
}
