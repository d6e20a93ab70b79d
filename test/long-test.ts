import test, { type ExecutionContext } from 'ava';
import { IS_LONG_RUN } from './run-mode.js';

/** Declares a serial test that only `npm run test:long` runs, because it costs too much for `npm test`. */
export function longTest(title: string, implementation: (t: ExecutionContext) => Promise<void> | void): void {
  if (IS_LONG_RUN) test.serial(title, implementation);
}
