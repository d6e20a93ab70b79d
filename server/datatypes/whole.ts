/** Collections that are written as a whole, in place of what a key holds: `RESTORE`, `RENAME`, `COPY`, `MOVE`. */

import type { DataType } from '../../cluster/collections/data-type.js';
import { clockAfter } from '../../cluster/collections/data-type.js';
import type { ElementLog } from '../../cluster/collections/element-log.js';
import { type Collection, decodeCollection, type Element } from '../../cluster/versioning/collection.js';
import { timedCollection } from '../../cluster/versioning/collection-expiry.js';
import { COLLECTION } from '../../cluster/versioning/kinds.js';
import type { KeyFunction } from './key-type.js';
import { List } from './list.js';

/** A key of any type, for a collection that takes its place. */
class Replaceable {
  written: (Pick<Collection, 'type' | 'elements'> & { readonly expiryMs: number }) | undefined;

  constructor(
    readonly isMissing: boolean,
    private readonly writing: ElementLog,
  ) {}

  /** The elements count as written now, because the dots that they have belong to another key. */
  put(collection: Buffer, expiryMs: number): void {
    const { type, elements } = decodeCollection(collection);
    this.written = { type, elements: type === 'list' ? this.#pushed(elements) : this.#renewed(elements), expiryMs };
  }

  #renewed(elements: readonly Element[]): readonly Element[] {
    const dot = this.writing.replaced();
    return elements.map(({ name, value, expiryMs }) => ({ name, value, dot, expiryMs }));
  }

  /** What two nodes write at once to one list stays apart, because the places are new. */
  #pushed(elements: readonly Element[]): readonly Element[] {
    const list = new List([], this.writing);
    list.push(
      elements.map(({ value }) => value),
      false,
    );
    return list.elements();
  }
}

const ANY_TYPE: DataType<Replaceable> = {
  open: ({ newest }, writing) => new Replaceable(newest === undefined, writing),
  replaces: true,
  isMissing: ({ isMissing, written }) => isMissing && written === undefined,
  close({ written }, held, dot) {
    if (written === undefined) throw new Error('nothing was written');
    const { expiryMs, ...collection } = written;
    const clock = clockAfter(held, dot);
    return { tombstone: false, kind: COLLECTION, ...timedCollection({ ...collection, clock }, expiryMs) };
  },
};

/**
 * `name key condition expiry collection`: writes the collection. The condition is `NX` or nothing, the expiry absolute in ms. Answers
 * whether it has written.
 */
export const writeWhole: KeyFunction<Replaceable> = {
  type: ANY_TYPE,
  run(key, { args: [, , condition, expiry, collection], out }) {
    if (collection === undefined) return 'ERR there is nothing to write';
    const isFree = key.isMissing || condition?.length === 0;
    if (isFree) key.put(collection, Number(expiry?.toString('latin1')));
    out.integer(isFree ? 1 : 0);
    return undefined;
  },
};
