/** The fields of a small hash expire without a write, so the node that has read them invalidates the key itself. */

import { ElementExpiries } from '../../collections/element-expiries.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { nextFieldDeadlineMs } from '../../versioning/deadlines.js';
import { FIELD_DEADLINES_MAX, FIELD_POLL_MS } from './limits.js';
import type { Tracking } from './tracking.js';

export class FieldDeadlines {
  /** By key, in any database. */
  #deadlines = new ElementExpiries();
  #timer: Timer | undefined;

  /** `slowestMs` returns the earliest time that a node's clock may show. */
  constructor(
    private readonly timers: Timers,
    private readonly slowestMs: () => number,
    private readonly tracking: Pick<Tracking, 'isActive' | 'fieldExpired'>,
  ) {}

  readonly noteRead = ({ key }: Address, object: ObjectBytes, slowestMs: number): void => {
    if (!this.tracking.isActive) return;
    const expiryMs = nextFieldDeadlineMs(object, slowestMs);
    if (expiryMs === Number.POSITIVE_INFINITY) return;
    this.#deadlines.add([{ name: key, expiryMs }]);
    this.#timer ??= this.timers.every(FIELD_POLL_MS, () => this.invalidate(this.slowestMs()));
  };

  /** Invalidates the keys with a field that has expired by `nowMs`. */
  invalidate(nowMs: number): void {
    const deadlines = this.#deadlines;
    for (const key of deadlines.popDue(nowMs)) this.tracking.fieldExpired(key);
    // An early invalidation only costs a read.
    for (const key of deadlines.size > FIELD_DEADLINES_MAX ? deadlines.popDue(Number.MAX_SAFE_INTEGER) : []) {
      this.tracking.fieldExpired(key);
      if (deadlines.size <= FIELD_DEADLINES_MAX) break;
    }
    if (deadlines.size > 0 && this.tracking.isActive) return;
    this.#deadlines = new ElementExpiries();
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
