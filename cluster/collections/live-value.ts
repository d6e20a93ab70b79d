/** HOT PATH. A decoded value with its undo log. Commands cannot tell whether it is stored in one row or in many. */

import type { Element } from '../versioning/collection.js';
import type { DataType, ScanStep } from './data-type.js';
import type { ElementChanges, ElementLog } from './element-log.js';

export abstract class LiveValue {
  /** Whether a list, a stream or an array is too large for this node's memory to grow further. */
  isFull = false;
  /** The steps of scans by name, by cursor. */
  scans: ReadonlyMap<number, ScanStep> | undefined;
  /** Set if only a sample of the elements is loaded. */
  estimatedSize: number | undefined;

  constructor(
    readonly type: DataType,
    /** The object of the data type, on which commands work. */
    readonly value: unknown,
    readonly log: ElementLog,
  ) {}

  get isMissing(): boolean {
    return this.type.isMissing(this.value);
  }

  get size(): number {
    return this.estimatedSize ?? this.type.size?.(this.value) ?? 0;
  }

  /** The value must not change during the iteration. */
  each(): Iterable<Element> {
    return this.type.each?.(this.value) ?? [];
  }

  /** Sets elements without logging them. */
  take(changes: ElementChanges): void {
    this.type.take?.(this.value, changes);
  }

  /** Undoes the writes after the first `length` of the log. */
  rollback(length: number): void {
    this.take(this.log.rollback(length));
  }
}
