/** HOT PATH. A decoded value with its undo log. Commands cannot tell whether it is stored in one row or in many. */

import type { Element } from '../versioning/collection.js';
import type { DataType, ScanStep } from './data-type.js';
import type { ElementChanges, RollbackLog } from './rollback-log.js';

export abstract class LiveValue {
  /** Preloaded steps of name-ordered scans, keyed by cursor. */
  scans: ReadonlyMap<number, ScanStep> | undefined;
  /** Set if only a sample of the elements is loaded. */
  estimatedSize: number | undefined;

  constructor(
    readonly type: DataType,
    /** The type-specific object that commands operate on. */
    readonly value: unknown,
    readonly log: RollbackLog,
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

  /** See `DataType.applyChanges`. */
  applyChanges(changes: ElementChanges, areNew = true): void {
    this.type.applyChanges?.(this.value, changes, areNew);
  }

  /** Undoes all but the first `length` writes in the log. */
  rollback(length: number): void {
    this.applyChanges(this.log.rollback(length), false);
  }
}
