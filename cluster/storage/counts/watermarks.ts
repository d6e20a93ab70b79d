/**
 * HOT PATH. The counter up to which each database was flushed. Everything that a replica shows and takes is filtered by
 * it.
 */
import { DB_COUNT, elementsOf } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { isFlushed, survivorsOf } from '../../versioning/flushed.js';

export class Watermarks {
  /** By database, and again for the elements of each; 0: never flushed. */
  readonly #upTo = new Float64Array(2 * DB_COUNT);

  of(db: number): number {
    return this.#upTo[db] ?? 0;
  }

  /** Notes that the database was flushed up to `upTo`, and its elements with it. Returns whether that was new. */
  raise(db: number, upTo: number): boolean {
    if (upTo <= this.of(db)) return false;
    this.#upTo[db] = upTo;
    this.#upTo[elementsOf(db)] = upTo;
    return true;
  }

  /** Whether nothing is left of the object. */
  isFlushed(db: number, object: ObjectBytes): boolean {
    const upTo = this.of(db);
    return upTo !== 0 && isFlushed(object, upTo);
  }

  /** What is left of the object: all of it, a part, or undefined. See `survivorsOf`. */
  survivorsOf(db: number, object: ObjectBytes): ObjectBytes | undefined {
    const upTo = this.of(db);
    return upTo === 0 ? object : survivorsOf(object, upTo);
  }
}
