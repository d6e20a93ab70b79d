/**
 * HOT PATH. The write counter up to which each database has been flushed. The replica filters all reads and writes by
 * it.
 */
import { DB_COUNT, elementsOf } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { isFlushed, survivorsOf } from '../../versioning/flushed.js';

export class Watermarks {
  /** Indexed by database, with a second range for collection elements. 0 if never flushed. */
  readonly #upTo = new Float64Array(2 * DB_COUNT);

  of(db: number): number {
    return this.#upTo[db] ?? 0;
  }

  /** Raises the watermark of a database and its elements. Returns whether it changed. */
  raise(db: number, upTo: number): boolean {
    if (upTo <= this.of(db)) return false;
    this.#upTo[db] = upTo;
    this.#upTo[elementsOf(db)] = upTo;
    return true;
  }

  /** Whether a flush covers every version of the object. */
  isFlushed(db: number, object: ObjectBytes): boolean {
    const upTo = this.of(db);
    return upTo !== 0 && isFlushed(object, upTo);
  }

  /** Returns the object without its flushed versions, or undefined if none remain. */
  survivorsOf(db: number, object: ObjectBytes): ObjectBytes | undefined {
    const upTo = this.of(db);
    return upTo === 0 ? object : survivorsOf(object, upTo);
  }
}
