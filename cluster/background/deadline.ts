import type { Timers } from '../ports/timers.js';

/**
 * Resolves to the result of `work`, or to 'timeout' after `ms`. A timeout does not cancel `work`, which must not
 * reject.
 */
export function withTimeout<T>(timers: Pick<Timers, 'after'>, ms: number, work: Promise<T>): Promise<T | 'timeout'> {
  return new Promise((resolve) => {
    const limit = timers.after(ms, () => resolve('timeout'));
    void work.then((result) => {
      limit.stop();
      resolve(result);
    });
  });
}
