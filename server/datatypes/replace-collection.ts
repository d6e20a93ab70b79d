/** Replaces a key's value with an entire collection, for `RESTORE`, `RENAME`, `COPY` and `MOVE`. */

import { closeCollection } from '../../cluster/collections/closing.js';
import type { DataType } from '../../cluster/collections/data-type.js';
import type { RollbackLog } from '../../cluster/collections/rollback-log.js';
import { type Collection, decodeCollection, type Element } from '../../cluster/versioning/collection.js';
import { typeModule } from '../types/table.js';
import type { KeyFunction } from './key-type.js';

/** A key of any type that is about to be overwritten. */
class Replaceable {
  written: (Pick<Collection, 'type' | 'elements'> & { readonly expiryMs: number }) | undefined;

  constructor(
    readonly isMissing: boolean,
    private readonly log: RollbackLog,
  ) {}

  /** The elements get new dots, because their existing dots belong to another key. */
  put(collection: Buffer, expiryMs: number): void {
    const { type, elements } = decodeCollection(collection);
    const renamed = typeModule(type).renamed?.(elements, this.log);
    this.written = { type, elements: renamed ?? this.#withNewDots(elements), expiryMs };
  }

  #withNewDots(elements: readonly Element[]): readonly Element[] {
    const dot = this.log.replaced();
    return elements.map(({ name, value, expiryMs }) => ({ name, value, dot, expiryMs }));
  }
}

const ANY_TYPE: DataType<Replaceable> = {
  open: ({ newest }, log) => new Replaceable(newest === undefined, log),
  replaces: true,
  isMissing: ({ isMissing, written }) => isMissing && written === undefined,
  close({ written }, held, log) {
    if (written === undefined) throw new Error('nothing was written');
    return closeCollection(written.type, written.elements, held, log, written);
  },
};

/**
 * Internal command `name key condition expiry collection`. The condition is `NX` or empty, and the expiry is Unix time
 * in ms. Replies 1 if it wrote the collection, otherwise 0.
 */
export const replaceCollection: KeyFunction<Replaceable> = {
  type: ANY_TYPE,
  run(key, { args: [, , condition, expiry, collection], out }) {
    if (collection === undefined) return 'ERR there is nothing to write';
    const mayWrite = key.isMissing || condition?.length === 0;
    if (mayWrite) key.put(collection, Number(expiry?.toString('latin1')));
    out.integer(mayWrite ? 1 : 0);
    return undefined;
  },
};
