/** `cartwheel verify`: compares a Redis with a running cluster, and lists the differences. */

import { messageOf, RemoteServerError } from '../client/connection-options.js';
import { Comparison } from '../migration/verify/comparison.js';
import { Dataset } from '../migration/verify/dataset.js';
import { type Output, Report } from '../migration/verify/report.js';
import { printError } from '../process/print-error.js';
import { readVerifyOptions, VERIFY_USAGE, type VerifyOptions } from './verify-options.js';

const PROGRAM = 'cartwheel verify';
/** The same exit codes as diff(1). */
const EXIT = { same: 0, different: 1, incomplete: 2 } as const;

/** Returns the exit code. */
export async function runVerify(argv: readonly string[]): Promise<number> {
  const options = readVerifyOptions(argv, process.env);
  if (options === '') {
    process.stdout.write(VERIFY_USAGE);
    return EXIT.same;
  }
  if (typeof options === 'string') {
    printError(PROGRAM, `${options} (--help lists the options)`);
    return EXIT.incomplete;
  }
  // Writing can fail, e.g. when `head` closes the pipe.
  process.stdout.on('error', ({ message }: Error) => {
    printError(PROGRAM, `cannot write the result: ${message}`);
    process.exit(EXIT.incomplete);
  });
  try {
    return (await verify(options, process.stdout, process.stderr)) ? EXIT.same : EXIT.different;
  } catch (error) {
    printError(PROGRAM, messageOf(error));
    return EXIT.incomplete;
  }
}

/** Returns whether both sides are the same. Rejects if the comparison is incomplete. */
export async function verify(options: VerifyOptions, output: Output, progress: Output): Promise<boolean> {
  const source = await Dataset.open(options.source, options.timeoutMs).catch((error: unknown) => {
    throw new RemoteServerError(error);
  });
  let cluster: Dataset | undefined;
  let report: Report | undefined;
  let isComplete = false;
  try {
    cluster = await Dataset.open(options.cluster, options.timeoutMs);
    report = new Report(output, progress);
    await new Comparison(source, cluster, options, report).run();
    isComplete = true;
    return report.isClean;
  } finally {
    report?.finish(isComplete);
    source.close();
    cluster?.close();
  }
}
