/**
 * What was written at a node since another one has asked last. Little-endian; append-only.
 *
 * ```
 *   question   u8 1   what was written since I asked?
 *              u8 2   there is something: ask me
 *   answer     u8 1   anything may have been
 *              u8 2 | for each key: version u32 | length u32, name
 * ```
 *
 * A version is the fingerprint of what was written; 0: there were several.
 */

import { FieldWriter, readFields } from '../../bytes/byte-fields.js';
import { fieldsOf, prefixed, restOf, TEXT, U32 } from '../../bytes/codecs.js';
import { NAMES_BYTES_MAX } from './limits.js';

export const WHAT_IS_NEW = 1;
export const ASK_ME = 2;

const ANYTHING = 1;
const NAMES = 2;
const KEYS = prefixed(NAMES, restOf(fieldsOf({ version: U32, name: TEXT })));
/** What a name takes beside its characters, about. */
const NAME_BYTES = 64;

/** A key, with one character for each byte, and its version. */
export type WrittenKey = readonly [name: string, version: number];

export class News {
  readonly #versions = new Map<string, number>();
  #bytes = 0;
  /** Whoever asks for the first time may have missed anything. */
  #isAnything = true;

  add(name: string, version: number): void {
    if (this.#isAnything) return;
    const before = this.#versions.get(name);
    this.#versions.set(name, before === undefined || before === version ? version : 0);
    if (before !== undefined) return;
    this.#bytes += name.length + NAME_BYTES;
    if (this.#bytes > NAMES_BYTES_MAX) this.addAll();
  }

  addAll(): void {
    this.#clear();
    this.#isAnything = true;
  }

  /** The answer. From now on it is only about what comes later. */
  take(): Buffer {
    const writer = new FieldWriter(1 + this.#bytes).u8(this.#isAnything ? ANYTHING : NAMES);
    for (const [name, version] of this.#versions) writer.u32(version).text(name);
    this.#clear();
    return writer.finish();
  }

  #clear(): void {
    this.#versions.clear();
    this.#bytes = 0;
    this.#isAnything = false;
  }
}

/** The keys. Undefined: anything may have been written, also where a node could not answer. */
export function readNews(answer: Buffer): readonly WrittenKey[] | undefined {
  return readFields(answer, KEYS.read)?.map(({ name, version }) => [name, version]);
}
