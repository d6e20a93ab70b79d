/**
 * `npm run bench:size`: checks that cost depends on neither the size nor the age of the data. Exits with 1 if it does.
 */

import { integer, text, UsageError } from '../../harness/flags.js';
import { defineScript } from '../../harness/script.js';
import { runLargeData } from './large-data.js';
import { runRestart } from './restart.js';
import { runSoak } from './soak.js';

const FLAGS = {
  operands: text(
    'SCENARIO',
    `large: memory with many keys, a stream, a list and a hash
    restore: the same, and then its backup into a new cluster
    restart: the time until a node is ready, beside that with a hundredth of the keys
    soak: a queue, a rate limiter, a capped stream and sessions`,
  ).repeated(),
  keys: integer('keys, except in soak').or(3_000_000),
  mb: integer('large and restore: the size of each collection').or(500),
  bytes: integer('large and restore: the size of an element').or(10_000),
  minutes: integer('soak: the duration').or(30),
  percent: integer('soak: the share of the measured capacity').or(50),
  rate: integer('soak: rounds per second, instead of --percent'),
};

export const script = defineScript(FLAGS, async ({ operands, keys, mb, bytes, minutes, percent, rate }) => {
  const run = new Map([
    ['large', () => runLargeData({ keys, collectionMb: mb, elementBytes: bytes, restores: false })],
    ['restore', () => runLargeData({ keys, collectionMb: mb, elementBytes: bytes, restores: true })],
    ['restart', () => runRestart(keys)],
    ['soak', () => runSoak(minutes, (capacity) => rate ?? (capacity * percent) / 100)],
  ]).get(operands.join(' '));
  if (run === undefined) throw new UsageError('expected one scenario');
  process.exitCode = (await run()) ? 0 : 1;
});
