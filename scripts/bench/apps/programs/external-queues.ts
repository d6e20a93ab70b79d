/**
 * Sidekiq and Celery, each with one producer and `INSTANCES` worker processes. The producer answers each JSON line on
 * its stdin with one. Workers append `ready` and then their jobs' ids to the file `JOB_LOG`, which orders the jobs
 * without using the server. Jobs wait while the file `JOB_GATE` exists.
 */
import { spawn } from 'node:child_process';
import { openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { runJobQueue } from './job-queue.js';
import { CONCURRENCY, INSTANCES, type Life, range, until } from './life.js';

const SOURCE_DIR = fileURLToPath(new URL('../../../../../scripts/bench/apps/programs/', import.meta.url));
const LOG_POLL_MS = 5;

export function runSidekiq(life: Life): Promise<void> {
  const program = join(SOURCE_DIR, 'sidekiq_app.rb');
  const worker = ['sidekiq', '--require', program, '-q', 'high', '-q', 'low', '-c', `${CONCURRENCY / INSTANCES}`];
  return runExternalQueue(life, ['/usr/bin/ruby', program], worker);
}

export function runCelery(life: Life): Promise<void> {
  const command = ['/usr/bin/python3', join(SOURCE_DIR, 'celery_app.py')];
  return runExternalQueue(life, command, [...command, 'worker']);
}

function runExternalQueue(
  life: Life,
  producerCommand: readonly string[],
  workerCommand: readonly string[],
): Promise<void> {
  const [logPath, gatePath] = ['jobs', 'gate'].map((name) => join(life.settings.dir, name));
  const launch = ([program, ...args]: readonly string[], index: number) => {
    const env = { ...process.env, REDIS_URL: life.url(index), JOB_LOG: logPath, JOB_GATE: gatePath };
    return spawn(program, args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
      .on('error', life.fail)
      .on('exit', (code, signal) => life.fail(`${program} ended with ${signal ?? code}`));
  };
  const producer = launch([...producerCommand, ...range(INSTANCES).map((index) => life.url(index))], 0);
  const waiting: ((reply: unknown) => void)[] = [];
  createInterface(producer.stdout).on('line', (line) => waiting.shift()?.(JSON.parse(line)));
  const nextReply = () => new Promise((resolve) => waiting.push(resolve));
  const call = (...request: unknown[]): Promise<unknown> => {
    producer.stdin.write(`${JSON.stringify(request)}\n`);
    return nextReply();
  };
  const producerIsReady = nextReply();

  return runJobQueue(life, {
    async start(onJob) {
      let ready = 0;
      followLines(logPath, (line) => (line === 'ready' ? ready++ : onJob(Number(line))));
      for (const index of range(INSTANCES)) launch(workerCommand, index).stdout.resume();
      await producerIsReady;
      await until(() => ready === INSTANCES);
    },
    enqueue: (instance, priority, ids) => call('enqueue', instance, priority, ids),
    hold() {
      writeFileSync(gatePath, '');
      return () => rmSync(gatePath);
    },
    discard: () => call('discard'),
  });
}

/** Creates the file, and reports each line that is appended to it. */
function followLines(path: string, onLine: (line: string) => void): void {
  const file = openSync(path, 'w+');
  let partial = '';
  setInterval(() => {
    const lines = (partial + readFileSync(file, 'utf8')).split('\n');
    partial = lines.pop() ?? '';
    for (const line of lines) onLine(line);
  }, LOG_POLL_MS);
}
