/** `npm run bench:size`: checks that cost depends on neither the size nor the age of the data. */

import { integer, text, UsageError } from '../../harness/flags.js';
import { defineScript, EXIT_TARGET_MISSED, ScriptError, saveJson } from '../../harness/script.js';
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
  json: text('FILE', 'large and restore: also write the results to a file'),
};

export const script = defineScript(FLAGS, async ({ operands, keys, mb, bytes, minutes, percent, rate, json }) => {
  const large = async (restores: boolean): Promise<void> => {
    const result = await runLargeData({ keys, collectionMb: mb, elementBytes: bytes, restores });
    if (!result.isComplete) throw new ScriptError('Some of the data is missing.');
    if (result.peakMb > result.allowedMb) process.exitCode = EXIT_TARGET_MISSED;
    saveJson(json, result);
  };
  const check = (isMet: boolean): void => {
    process.exitCode = isMet ? 0 : 1;
  };
  const run = new Map([
    ['large', () => large(false)],
    ['restore', () => large(true)],
    ['restart', () => runRestart(keys).then(check)],
    ['soak', () => runSoak(minutes, (capacity) => rate ?? (capacity * percent) / 100).then(check)],
  ]).get(operands.join(' '));
  if (run === undefined) throw new UsageError('expected one scenario');
  await run();
});
