/** `cartwheel status`: shows the cluster as one of its nodes sees it, once or each second. */

import { messageOf } from '../client/connection-options.js';
import { gatherStatus } from '../monitoring/status/gather.js';
import type { ClusterStatus } from '../monitoring/status/status-fields.js';
import { complain } from '../process/complain.js';
import { Painter } from './painter.js';
import { screenLines } from './screen.js';
import { readStatusOptions, STATUS_USAGE, type StatusOptions } from './status-options.js';

const PERIOD_MS = 1000;
const NOT_WELL = 2;

/** Runs `cartwheel status`. Returns the exit code: 0, 1 if there is nothing to show, or `NOT_WELL`. */
export async function runStatus(argv: readonly string[]): Promise<number> {
  const options = readStatusOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(STATUS_USAGE);
    else complain('cartwheel status', `${options}\n\n${STATUS_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  // The reader may stop early, such as `| head`.
  process.stdout.on('error', () => undefined);
  return options.watch ? watch(options) : once(options);
}

async function once({ host, port, json, credentials, tls }: StatusOptions): Promise<number> {
  try {
    const status = await gatherStatus(host, port, credentials, tls);
    process.stdout.write(`${json ? JSON.stringify(status, undefined, 2) : screenLines(status).join('\n')}\n`);
    return status.faults.length === 0 ? 0 : NOT_WELL;
  } catch (error) {
    if (json) process.stdout.write(`${errorObject(error)}\n`);
    complain('cartwheel status', messageOf(error));
    return 1;
  }
}

/** Shows the status until Ctrl-C, or until nobody reads it. It goes on if a node does not answer for a while. */
async function watch(options: StatusOptions): Promise<number> {
  const { json } = options;
  const painter = new Painter(process.stdout);
  const ended = new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve());
    process.stdout.once('error', () => resolve());
  });
  let isEnded = false;
  void ended.then(() => {
    isEnded = true;
  });
  while (!isEnded) {
    const startMs = performance.now();
    const lines = await Promise.race([ended, shown(options)]);
    if (lines === undefined) break;
    if (json) painter.line(lines.join(''));
    else painter.paint(lines);
    await Promise.race([ended, pause(PERIOD_MS - (performance.now() - startMs))]);
  }
  painter.end();
  return 0;
}

async function shown({ host, port, json, credentials, tls }: StatusOptions): Promise<readonly string[]> {
  try {
    const status: ClusterStatus = await gatherStatus(host, port, credentials, tls);
    return json ? [JSON.stringify(status)] : screenLines(status);
  } catch (error) {
    return [json ? errorObject(error) : messageOf(error)];
  }
}

function errorObject(error: unknown): string {
  return JSON.stringify({ version: 1, error: messageOf(error) });
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, Math.max(0, ms));
  });
}
