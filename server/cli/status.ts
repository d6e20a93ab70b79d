/** `cartwheel status`: shows the cluster as one of its nodes sees it, once or each second. */

import { messageOf } from '../client/connection-options.js';
import { gatherStatus } from '../monitoring/status/gather.js';
import type { ClusterStatus } from '../monitoring/status/status-fields.js';
import { queryStopObstacle } from '../monitoring/status/stop-obstacle.js';
import { printError } from '../process/print-error.js';
import { Painter } from './painter.js';
import { readStatusOptions, STATUS_USAGE, type StatusOptions } from './status-options.js';
import { screenLines } from './status-screen.js';

const PERIOD_MS = 1000;
const EXIT_UNHEALTHY = 2;
const EXIT_NO_SPARE = 3;

/** Returns the exit code, as `STATUS_USAGE` describes it. */
export async function runStatus(argv: readonly string[]): Promise<number> {
  const options = readStatusOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(STATUS_USAGE);
    else printError('cartwheel status', `${options}\n\n${STATUS_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  // Ignore a pipe that the reader closes early, as `| head` does.
  process.stdout.on('error', () => undefined);
  if (options.watch) return watch(options);
  try {
    return await (options.canStop ? printCanStop(options) : printStatus(options));
  } catch (error) {
    if (options.json) process.stdout.write(`${errorObject(error)}\n`);
    printError('cartwheel status', messageOf(error));
    return 1;
  }
}

async function printStatus({ host, port, json, credentials, tls }: StatusOptions): Promise<number> {
  const status = await gatherStatus(host, port, credentials, tls);
  process.stdout.write(`${json ? JSON.stringify(status, undefined, 2) : screenLines(status).join('\n')}\n`);
  return status.faults.length === 0 ? 0 : EXIT_UNHEALTHY;
}

async function printCanStop(options: StatusOptions): Promise<number> {
  const obstacle = await queryStopObstacle(options);
  const asked = `${options.host}:${options.port}`;
  const fields = { version: 1, asked, canStop: obstacle === undefined, reason: obstacle?.reason ?? null };
  const text = obstacle === undefined ? `${asked} can stop` : `${asked} cannot stop: ${obstacle.reason}`;
  process.stdout.write(`${options.json ? JSON.stringify(fields, undefined, 2) : text}\n`);
  if (obstacle === undefined) return 0;
  return obstacle.code === 'NOSPARE' ? EXIT_NO_SPARE : EXIT_UNHEALTHY;
}

/** Refreshes the status until Ctrl-C or until stdout is closed. Keeps running while a node is unreachable. */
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
    const lines = await Promise.race([ended, fetchLines(options)]);
    if (lines === undefined) break;
    if (json) painter.line(lines.join(''));
    else painter.paint(lines);
    await Promise.race([ended, pause(PERIOD_MS - (performance.now() - startMs))]);
  }
  painter.end();
  return 0;
}

async function fetchLines({ host, port, json, credentials, tls }: StatusOptions): Promise<readonly string[]> {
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
