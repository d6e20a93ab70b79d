/**
 * HOT PATH. The keys written on this node since a peer's last poll, and the messages of tracking. Little-endian;
 * append-only. A name is `length u32 | bytes`.
 *
 * ```
 *   query      u8 1                         poll of version 16 and earlier, which subscribes to all writes
 *              u8 2                         notify: the sender has new writes to poll for
 *              u8 3 | u8 0                  poll
 *              u8 3 | u8 1 | count u32 | name …    poll, and replace the sender's prefixes
 *              u8 4 | name …                register keys
 *              u8 5 | name …                unregister keys
 *   response   u8 0                         to 2, 4 and 5
 *              u8 1                         to a poll: any key may have been written
 *              u8 2 | (version u32 | name) …                                       to 1
 *              u8 3 | is flushed u8 | (version u32 | expired ms u32 | name) …      to 3
 * ```
 */

import { readFields } from '../../bytes/byte-fields.js';
import { encode, FLAG, fieldsOf, listOf, maybe, prefixed, restOf, TEXT, U32 } from '../../bytes/codecs.js';
import { NAMES_BYTES_MAX } from './limits.js';

export const POLL_ALL = 1;
export const NOTIFY = 2;
export const POLL = 3;
export const REGISTER = 4;
export const UNREGISTER = 5;

export const PREFIXES = maybe(listOf(TEXT));
export const NAMES = restOf(TEXT);

export interface WrittenKey {
  /** The fingerprint of the written record, or 0 if there is no single new version. */
  readonly version: number;
  /** If the key has only expired: how long ago, by the replica's clock. Otherwise 0. */
  readonly expiredMs: number;
  /** A binary string. */
  readonly name: string;
}

export interface Report {
  /** Whether databases were flushed or swapped. */
  readonly isFlushed: boolean;
  readonly keys: readonly WrittenKey[];
}

const ALL_KEYS = Buffer.of(1);
const OLD_REPORT = prefixed(2, restOf(fieldsOf({ version: U32, name: TEXT })));
const REPORT = prefixed(
  3,
  fieldsOf<Report>({
    isFlushed: FLAG,
    keys: restOf(fieldsOf<WrittenKey>({ version: U32, expiredMs: U32, name: TEXT })),
  }),
);
/** Approximate memory overhead per key name. */
const NAME_BYTES = 64;

export class WrittenKeys {
  readonly #keys = new Map<string, WrittenKey>();
  #bytes = 0;
  /** Starts as true, because a new subscriber may have missed any write. */
  #isAllKeys = true;
  #isFlushed = false;

  add(key: WrittenKey): void {
    if (this.#isAllKeys) return;
    const { name, version } = key;
    const before = this.#keys.get(name);
    if (before !== undefined) {
      if (before.version !== version || before.expiredMs > 0) this.#keys.set(name, { name, version: 0, expiredMs: 0 });
      return;
    }
    this.#keys.set(name, key);
    this.#bytes += name.length + NAME_BYTES;
    if (this.#bytes <= NAMES_BYTES_MAX) return;
    this.#clear();
    this.#isAllKeys = true;
  }

  addFlush(): void {
    this.#isFlushed = true;
  }

  /** Encodes the response to a poll, and clears the buffered keys. */
  take(poll: typeof POLL | typeof POLL_ALL): Buffer {
    const [isAllKeys, isFlushed, keys] = [this.#isAllKeys, this.#isFlushed, [...this.#keys.values()]];
    this.#clear();
    if (isAllKeys || (isFlushed && poll === POLL_ALL)) return ALL_KEYS;
    return poll === POLL ? encode(REPORT, { isFlushed, keys }) : encode(OLD_REPORT, keys);
  }

  #clear(): void {
    this.#keys.clear();
    this.#bytes = 0;
    this.#isAllKeys = false;
    this.#isFlushed = false;
  }
}

/** Returns undefined if any key may have been written, which is also assumed for a malformed response. */
export function decodeReport(poll: typeof POLL | typeof POLL_ALL, response: Buffer): Report | undefined {
  if (poll === POLL) return readFields(response, REPORT.read);
  const keys = readFields(response, OLD_REPORT.read);
  return keys && { isFlushed: false, keys: keys.map((key) => ({ ...key, expiredMs: 0 })) };
}
