import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS, runProgram } from './processes.js';

/**
 * Quorum errors that are safe to retry because nothing was written. They occur when a node stalls on a busy machine.
 */
const RETRYABLE = /CLUSTERDOWN \d+ of \d+ required replicas|NOREPLICAS .*nothing was written/;

/** Runs one command with `redis-cli --json` and returns the parsed reply. Throws on an error reply. */
export async function redisCli(port: number, ...words: readonly (string | number)[]): Promise<unknown> {
  return JSON.parse(await outputOf(['-p', port, '-e', '--json', ...words]));
}

/** Like `redisCli`, but returns plain text, for replies such as INFO that `--json` does not encode. */
export async function redisCliText(port: number, ...words: readonly (string | number)[]): Promise<string> {
  return (await outputOf(['-p', port, '-e', ...words])).trim();
}

/** Returns the output of redis-cli, retrying on quorum errors. */
async function outputOf(args: readonly (string | number)[]): Promise<string> {
  let result = await runProgram('redis-cli', args);
  await waitUntil('enough nodes answer', READY_MS, async () => {
    const text = `${result.output}${result.errorOutput}`;
    if (result.code === 0 || !RETRYABLE.test(text)) return true;
    result = await runProgram('redis-cli', args);
    return text;
  });
  if (result.code !== 0) throw new Error(`${result.output}${result.errorOutput}`.trim());
  return result.output;
}
