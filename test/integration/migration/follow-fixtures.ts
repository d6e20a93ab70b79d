/**
 * Fixtures for the tests of `cartwheel follow` and `REPLICAOF`: a source Redis, a `follow` process, and a check with
 * `cartwheel verify`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { READY_MS, runProgram } from '../processes.js';

const SOURCE_OPTIONS = ['--repl-diskless-sync-delay', '0', '--repl-backlog-size', '16mb'];

export interface Source {
  readonly process: RedisProcess;
  readonly client: Redis;
  readonly port: number;
  readonly url: string;
}

/** Starts a source Redis that is stopped at teardown. */
export async function startSource(
  t: ExecutionContext,
  options: readonly string[] = [],
  program?: string,
): Promise<Source> {
  const process = await RedisProcess.start([...SOURCE_OPTIONS, ...options], program);
  t.teardown(() => process.stop());
  const { port } = process;
  return { process, client: connect(t, port), port, url: `redis://127.0.0.1:${port}` };
}

export async function startProxy(t: ExecutionContext, port: number): Promise<FaultyProxy> {
  const proxy = await FaultyProxy.start(port);
  t.teardown(() => proxy.close());
  return proxy;
}

/** Returns a client that survives a server restart and is disconnected at teardown. */
export function connect(t: ExecutionContext, port: number): Redis {
  const client = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null }).on('error', () => undefined);
  t.teardown(() => client.disconnect());
  return client;
}

/** Connects to a shared node and resets it to empty and writable. */
export async function connectEmptied(t: ExecutionContext, port: number): Promise<Redis> {
  const client = connect(t, port);
  await client.call('REPLICAOF', 'NO', 'ONE');
  await client.flushall();
  await client.call('FUNCTION', 'FLUSH');
  return client;
}

export function untilInfo(client: Redis, wanted: RegExp): Promise<void> {
  return waitUntil(`INFO matches ${wanted}`, READY_MS, async () => {
    const info = await client.info('replication');
    return wanted.test(info) || info;
  });
}

/** Waits until the cluster has recorded the source's current offset, from which a restart would resume. */
export async function untilCaughtUp(ours: Redis, theirs: Redis): Promise<void> {
  const offsetOf = async (client: Redis, field: string): Promise<number> =>
    Number(new RegExp(`${field}:(\\d+)`).exec(await client.info('replication'))?.[1]);
  const wanted = Math.max(1, await offsetOf(theirs, 'master_repl_offset'));
  await waitUntil('the copy has caught up', READY_MS, async () => {
    const offset = await offsetOf(ours, 'slave_repl_offset');
    return offset >= wanted || `offset ${offset} of ${wanted}`;
  });
}

/** Asserts that `cartwheel verify` finds no difference. */
export async function assertVerified(t: ExecutionContext, url: string, port: number): Promise<void> {
  const result = await runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, 'verify', url, '-p', port]);
  t.is(result.code, 0, result.output + result.errorOutput);
}

/** A `cartwheel follow` process that is killed at teardown. */
export class FollowRun {
  /** Standard output and standard error. */
  output = '';
  /** The exit code, or the signal. */
  readonly ended: Promise<number | string>;
  readonly #child: ChildProcess;
  hasEnded = false;

  constructor(
    t: ExecutionContext,
    url: string,
    port: number,
    options: readonly string[] = [],
    env: NodeJS.ProcessEnv = {},
  ) {
    const args = [...nodeFlags(), NODE_PROGRAM, 'follow', url, '-p', `${port}`, ...options];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...env } });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        this.output += text;
      });
    }
    this.ended = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        this.hasEnded = true;
        resolve(code ?? `${signal}`);
      });
    });
    t.teardown(async () => void (await this.end('SIGKILL')));
  }

  get lastLine(): string {
    return this.output.trimEnd().split('\n').at(-1) ?? '';
  }

  /** Waits until the latest line matches. Rejects at once if the process ends first. */
  async until(wanted: RegExp): Promise<void> {
    await waitUntil(
      `follow says ${wanted}`,
      READY_MS,
      () => this.hasEnded || wanted.test(this.lastLine) || this.output,
    );
    if (this.hasEnded) throw new Error(`follow ended before it said ${wanted}:\n${this.output}`);
  }

  end(signal: NodeJS.Signals = 'SIGINT'): Promise<number | string> {
    this.#child.kill(signal);
    return this.ended;
  }
}
