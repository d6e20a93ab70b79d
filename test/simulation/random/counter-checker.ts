/**
 * Records counter increments. At the end, each counter must include all acknowledged increments and may include
 * unacknowledged ones.
 */
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import type { VersionedObject } from '../../../cluster/versioning/object.js';
import type { DotName } from './ledger.js';

const COUNTER_KEYS = ['count:0', 'cart:count:1', 'other:count:2', 'count:3', 'count:4'];

/** Whether the key is a counter, which clients only increment. */
export function isCounterKey(key: string): boolean {
  return COUNTER_KEYS.includes(key);
}

export class CounterChecker {
  readonly keys: readonly string[] = COUNTER_KEYS;
  readonly #acknowledged = new Map<string, number>();
  readonly #requested = new Map<string, number>();

  /** Records that an increment was sent. `by` is positive. */
  requested(key: string, by: number): void {
    this.#requested.set(key, (this.#requested.get(key) ?? 0) + by);
  }

  acknowledged(key: string, by: number): void {
    this.#acknowledged.set(key, (this.#acknowledged.get(key) ?? 0) + by);
  }

  /** `excused` returns the writes of a key that were allowed to be lost. */
  check(
    finalObject: (key: string) => VersionedObject | undefined,
    excused: (key: string) => ReadonlySet<DotName>,
    nowMs: number,
    violation: (text: string) => void,
  ): void {
    for (const key of this.keys) {
      const min = excused(key).size > 0 ? 0 : (this.#acknowledged.get(key) ?? 0);
      const max = this.#requested.get(key) ?? 0;
      const [value] = foldSiblings(finalObject(key)?.siblings ?? [], nowMs);
      const actual = Number(value?.value.toString() ?? 0);
      if (actual >= min && actual <= max) continue;
      violation(`wrong sum: ${key} is ${actual}; ${min} acknowledged, ${max} requested`);
    }
  }
}
