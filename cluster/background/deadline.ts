import type { Timers } from '../ports/timers.js';

/** The result of `work`, or 'timeout' if that takes longer than `ms`. The work goes on, and must not reject. */
export function within<T>(timers: Pick<Timers, 'after'>, ms: number, work: Promise<T>): Promise<T | 'timeout'> {
  return new Promise((resolve) => {
    const limit = timers.after(ms, () => resolve('timeout'));
    void work.then((result) => {
      limit.stop();
      resolve(result);
    });
  });
}
