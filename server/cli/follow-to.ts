/**
 * `cartwheel follow --to`: copies a running cluster to a Redis server, then replicates its changes until the cut-over.
 */

import { messageOf } from '../client/connection-options.js';
import { CopyRun } from '../migration/to-redis/copy-run.js';
import type { CopyState } from '../migration/to-redis/copy-state.js';
import { Aborted } from '../migration/to-redis/errors.js';
import { countText } from '../monitoring/status/format.js';
import { printError } from '../process/print-error.js';
import { FOLLOW_TO_USAGE, readFollowToOptions } from './follow-to-options.js';
import { StateLine } from './follow-to-progress.js';
import { withStopHandler } from './stop-handler.js';

const NAME = 'cartwheel follow';
const EXIT_ABORTED = 130;
const LISTED_KEYS_MAX = 1000;
const INCOMPLETE = 'the copy is incomplete: any key may be missing or out of date at the target';

/** Returns the exit code: 0 only if the target is an exact copy of the cluster. */
export async function runFollowTo(argv: readonly string[]): Promise<number> {
  const options = readFollowToOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(FOLLOW_TO_USAGE);
    else printError(NAME, `${options}\n\n${FOLLOW_TO_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  const replication = new CopyRun(options.from, options.to, options.mode);
  replication.onWarning = printWarning;
  const line = new StateLine(process.stderr, replication);
  const onSignal = (): void => (replication.isStopped ? replication.abort() : replication.stop());
  try {
    await withStopHandler(onSignal, () => replication.run()).finally(() => {
      line.end();
      listDifferences(replication.state);
    });
    return reportResult(replication);
  } catch (error) {
    printError(NAME, messageOf(error));
    if (replication.hasBegun) printError(NAME, INCOMPLETE);
    return error instanceof Aborted ? EXIT_ABORTED : 1;
  }
}

function printWarning(warning: string): void {
  printError(NAME, `warning: ${warning}`);
}

function listDifferences(registry: CopyState): void {
  let listed = 0;
  for (const difference of registry.differences()) {
    if (listed++ === LISTED_KEYS_MAX) {
      printError(NAME, `and ${countText(registry.differenceCount - LISTED_KEYS_MAX)} more keys`);
      return;
    }
    printError(NAME, difference);
  }
}

function reportResult({ state, warnings }: CopyRun): number {
  const { copied, differenceCount, withSiblings, keptKeys } = state;
  for (const warning of warnings) printWarning(warning);
  const verdict =
    differenceCount === 0
      ? 'the target has all that was written'
      : `the copy is not exact; keys that differ: ${countText(differenceCount)}`;
  const lines = [`${verdict}; keys copied: ${countText(copied)}`];
  if (withSiblings.size > 0)
    lines.push(`keys with siblings, of which it has the newest: ${countText(withSiblings.size)}`);
  if (keptKeys.size > 0) lines.push(`keys that only the target had, and that were kept: ${countText(keptKeys.size)}`);
  process.stdout.write(`${lines.join('\n')}\n`);
  return differenceCount === 0 ? 0 : 1;
}
