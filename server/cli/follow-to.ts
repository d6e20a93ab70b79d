/** `cartwheel follow --to`: copies a running cluster to a Redis, and then its changes, until the apps have moved there. */

import { messageOf } from '../client/connection-options.js';
import type { CopyBook } from '../migration/to-redis/copy-book.js';
import { Copying } from '../migration/to-redis/copying.js';
import { Aborted } from '../migration/to-redis/faults.js';
import { countText } from '../monitoring/status/amounts.js';
import { complain } from '../process/complain.js';
import { FOLLOW_TO_USAGE, readFollowToOptions } from './follow-to-options.js';
import { StateLine } from './follow-to-progress.js';

const NAME = 'cartwheel follow';
const EXIT_ABORTED = 130;
const LISTED_KEYS_MAX = 1000;
const INCOMPLETE = 'the copy is incomplete: any key may be missing or out of date at the target';

/** Returns the exit code: 0 only if the target is exactly like the cluster. */
export async function runFollowTo(argv: readonly string[]): Promise<number> {
  const options = readFollowToOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(FOLLOW_TO_USAGE);
    else complain(NAME, `${options}\n\n${FOLLOW_TO_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  const copying = new Copying(options.from, options.to, options.mode);
  const line = new StateLine(process.stderr, copying);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => (copying.isStopped ? copying.abort() : copying.stop()));
  }
  try {
    await copying.run().finally(() => {
      line.end();
      listDifferences(copying.book);
    });
    return reportResult(copying);
  } catch (error) {
    complain(NAME, messageOf(error));
    if (copying.hasBegun) complain(NAME, INCOMPLETE);
    return error instanceof Aborted ? EXIT_ABORTED : 1;
  }
}

function listDifferences(book: CopyBook): void {
  let listed = 0;
  for (const difference of book.differences()) {
    if (listed++ === LISTED_KEYS_MAX) {
      complain(NAME, `and ${countText(book.differenceCount - LISTED_KEYS_MAX)} more keys`);
      return;
    }
    complain(NAME, difference);
  }
}

function reportResult({ book, warnings }: Copying): number {
  const { copied, differenceCount, withSiblings, keptKeys } = book;
  for (const warning of warnings) complain(NAME, `warning: ${warning}`);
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
