/**
 * HOT PATH. The keys written on this node since a peer's last poll, and their wire format. Little-endian; append-only.
 *
 * ```
 *   query      u8 1   poll: return the keys written since the last poll
 *              u8 2   notify: the sender has new writes to poll for
 *   response   u8 1   any key may have been written
 *              u8 2 | for each key: version u32 | length u32, name
 * ```
 *
 * A version is the fingerprint of the written record, or 0 if several versions were written.
 */

import { FieldWriter, readFields } from '../../bytes/byte-fields.js';
import { fieldsOf, prefixed, restOf, TEXT, U32 } from '../../bytes/codecs.js';
import { NAMES_BYTES_MAX } from './limits.js';

export const POLL = 1;
export const NOTIFY = 2;

const ALL_KEYS = 1;
const NAMES = 2;
const KEYS = prefixed(NAMES, restOf(fieldsOf({ version: U32, name: TEXT })));
/** Approximate memory overhead per key name. */
const NAME_BYTES = 64;

/** A key (binary string) and its version. */
export type WrittenKey = readonly [name: string, version: number];

export class WrittenKeys {
  readonly #versions = new Map<string, number>();
  #bytes = 0;
  /** Starts as true, because a new subscriber may have missed any write. */
  #isAllKeys = true;

  add(name: string, version: number): void {
    if (this.#isAllKeys) return;
    const before = this.#versions.get(name);
    this.#versions.set(name, before === undefined || before === version ? version : 0);
    if (before !== undefined) return;
    this.#bytes += name.length + NAME_BYTES;
    if (this.#bytes > NAMES_BYTES_MAX) this.addAll();
  }

  addAll(): void {
    this.#clear();
    this.#isAllKeys = true;
  }

  /** Encodes the response and clears the buffered keys. */
  take(): Buffer {
    const writer = new FieldWriter(1 + this.#bytes).u8(this.#isAllKeys ? ALL_KEYS : NAMES);
    for (const [name, version] of this.#versions) writer.u32(version).text(name);
    this.#clear();
    return writer.finish();
  }

  #clear(): void {
    this.#versions.clear();
    this.#bytes = 0;
    this.#isAllKeys = false;
  }
}

/** Returns undefined if any key may have been written, which is also assumed for a malformed response. */
export function decodeWrittenKeys(response: Buffer): readonly WrittenKey[] | undefined {
  return readFields(response, KEYS.read)?.map(({ name, version }) => [name, version]);
}
