/**
 * Stream entries as Redis encodes them, in listpacks ("nodes") of about a hundred entries.
 *
 * ```
 *   entries | deleted entries | fields | field … | 0                header, with the first entry's fields
 *   2 | ms | sequence | value … | element count                     entry with the header's fields
 *   0 | ms | sequence | fields | field | value … | element count    entry with its own fields
 * ```
 *
 * IDs are deltas from the first entry's ID. Flags 1 and 3 mark deleted entries.
 */

import { parseInteger } from '../../../cluster/types/decimal.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { ListpackWriter } from '../../datatypes/rdb/listpack-writer.js';
import { listpackElements } from '../../datatypes/rdb/packed.js';
import { MalformedData } from '../../datatypes/rdb/rdb-reader.js';
import { decodeFields } from './fields.js';
import { idOf, partsOf } from './id.js';
import { entryFields, entryId } from './parts.js';

/** `stream-node-max-entries` and `stream-node-max-bytes` of Redis. */
export const NODE_ENTRIES_MAX = 100;
export const NODE_BYTES_MAX = 4096;
const DELETED = 1n;
const SAME_FIELDS = 2n;

export interface PackedNode {
  /** ID of the node's first entry. */
  readonly id: string;
  readonly packed: Buffer;
}

interface Unpacked {
  readonly id: string;
  /** Alternating fields and values. */
  readonly words: readonly Buffer[];
}

/** Packs entries into nodes. Both methods return the node that they have completed, if any. */
export class NodePacker {
  #node: NodeWriter | undefined;

  add(entry: Element): PackedNode | undefined {
    const words = decodeFields(entryFields(entry));
    const full = this.#node?.fits(words) === false ? this.finish() : undefined;
    this.#node ??= new NodeWriter(entryId(entry), words);
    this.#node.add(entryId(entry), words);
    return full;
  }

  finish(): PackedNode | undefined {
    const last = this.#node?.finish();
    this.#node = undefined;
    return last;
  }
}

class NodeWriter {
  readonly #id: string;
  readonly #first: readonly [ms: bigint, number: bigint];
  readonly #fields: readonly Buffer[];
  readonly #writer: ListpackWriter;
  #entries = 0;

  /** Writes the header for the given first entry. The caller must still `add` that entry. */
  constructor(id: string, words: readonly Buffer[]) {
    this.#id = id;
    this.#first = partsOf(id);
    this.#fields = words.filter((_word, at) => at % 2 === 0);
    this.#writer = new ListpackWriter().integer(0).integer(0).integer(this.#fields.length);
    for (const field of this.#fields) this.#writer.text(field);
    this.#writer.integer(0);
  }

  fits(words: readonly Buffer[]): boolean {
    const bytes = words.reduce((sum, { length }) => sum + length, 0);
    return this.#entries < NODE_ENTRIES_MAX && this.#writer.bytes + bytes < NODE_BYTES_MAX;
  }

  add(id: string, words: readonly Buffer[]): void {
    const to = this.#writer;
    const fields = words.length / 2;
    const isSame = fields === this.#fields.length && this.#fields.every((field, at) => field.equals(words[2 * at]));
    const [ms, number] = partsOf(id);
    to.integer(isSame ? SAME_FIELDS : 0);
    to.integer(BigInt.asIntN(64, ms - this.#first[0])).integer(BigInt.asIntN(64, number - this.#first[1]));
    if (!isSame) to.integer(fields);
    for (let at = isSame ? 1 : 0; at < words.length; at += isSame ? 2 : 1) to.text(words[at]);
    to.integer(isSame ? fields + 3 : words.length + 4);
    this.#entries++;
  }

  finish(): PackedNode {
    return { id: this.#id, packed: this.#writer.replaceFirst(this.#entries).finish() };
  }
}

/** Yields the non-deleted entries of a stream's listpack node. Throws `MalformedData`. */
export function* nodeEntries(firstId: string, packed: Buffer): Generator<Unpacked, void> {
  if (firstId.length !== 16) throw new MalformedData('a stream node has no id');
  const [firstMs, firstNumber] = partsOf(firstId);
  const elements = listpackElements(packed);
  let at = 0;
  const take = (): Buffer => {
    const element = elements[at++];
    if (element === undefined) throw new MalformedData('a stream node is truncated');
    return element;
  };
  const integer = (): bigint => {
    const value = parseInteger(take());
    if (value === undefined) throw new MalformedData('expected an integer in a stream node');
    return value;
  };
  const several = (count: bigint): Buffer[] => {
    const from = at;
    at += Number(count);
    if (count < 0n || at > elements.length) throw new MalformedData('a stream node is truncated');
    return elements.slice(from, at);
  };
  let left = integer();
  const deleted = integer();
  const fields = several(integer());
  integer();
  for (left += deleted; left > 0n; left--) {
    const flags = integer();
    const ms = BigInt.asUintN(64, firstMs + integer());
    const id = idOf(ms, BigInt.asUintN(64, firstNumber + integer()));
    const isSame = (flags & SAME_FIELDS) !== 0n;
    const words = isSame ? [] : several(2n * integer());
    if (isSame) for (const field of fields) words.push(field, take());
    integer();
    if ((flags & DELETED) === 0n) yield { id, words };
  }
  if (at !== elements.length) throw new MalformedData('trailing elements in a stream node');
}
