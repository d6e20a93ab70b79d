import { spawn } from 'node:child_process';
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { parseBenchmarkCsv } from './benchmark-csv.js';
import type { Measurement } from './measurement.js';
import { runMessages } from './message-load.js';
import { isQueueTest, type Load, PLAIN, type Test } from './plan.js';
import { type Meter, runQueue } from './queue-load.js';
import { portsLeaderLast } from './replica-ports.js';
import { runTransactions } from './transaction-load.js';

/** Timeout per run, because redis-benchmark retries forever if no server is listening. */
const RUN_MS_MAX = 600_000;

const RELEASE = "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end";

/**
 * Arguments of commands that redis-benchmark has no built-in test for. It replaces `__rand_int__` with a random number.
 */
const CUSTOM_COMMANDS: Partial<Record<Test, readonly (string | number)[]>> = {
  EVAL: ['EVAL', RELEASE, 1, 'lock:__rand_int__', 'me'],
  // The hash tag gives the stream the same leader as redis-benchmark's list.
  XADD: ['XADD', 'stream:{mylist}', '*', 'field', 'x'.repeat(PLAIN.valueBytes)],
  MGET: ['MGET', ...Array.from({ length: 10 }, () => 'key:__rand_int__')],
};

/** The one key that a test of redis-benchmark uses. */
const KEY_OF: Partial<Record<Test, string>> = {
  LPUSH: 'mylist',
  RPUSH: 'mylist',
  LPOP: 'mylist',
  RPOP: 'mylist',
  LRANGE_100: 'mylist',
  LRANGE_600: 'mylist',
  XADD: 'mylist',
  SADD: 'myset',
  SPOP: 'myset',
  HSET: 'myhash',
  ZADD: 'myzset',
  ZPOPMIN: 'myzset',
};

/** Tests that have a different name in redis-benchmark's output. */
const SHOWN_AS: Partial<Record<Test, string>> = {
  MSET: 'MSET (10 keys)',
  LRANGE_100: 'LRANGE_100 (first 100 elements)',
  LRANGE_600: 'LRANGE_600 (first 600 elements)',
};

/**
 * Runs one test against 127.0.0.1:`port`, with `requests` commands, transactions, messages or jobs. Single-key tests go
 * to a replica that is not the key's leader. On failure, rejects with the tool's output.
 */
export async function runLoad(
  port: number,
  load: Load,
  test: Test,
  requests: number,
  meter: Meter = (part) => part(),
): Promise<Measurement> {
  if (isQueueTest(test)) return runQueue(port, load, test, requests, meter);
  const key = KEY_OF[test];
  const [targetPort] = key === undefined ? [port] : await portsLeaderLast(port, key);
  return meter(() => runRequests(targetPort, load, test, requests));
}

/**
 * Divides the connections and requests among the ports, and sends to all at once. The run lasts as long as its slowest
 * part.
 */
export function runSpread(
  ports: readonly number[],
  load: Load,
  test: Test,
  requests: number,
  meter: Meter = (part) => part(),
): Promise<Measurement> {
  const share = { ...load, connections: Math.ceil(load.connections / ports.length) };
  return meter(async () => {
    const parts = await Promise.all(
      ports.map((port) => runRequests(port, share, test, Math.ceil(requests / ports.length))),
    );
    return {
      operationsPerSecond: ports.length * Math.min(...parts.map((part) => part.operationsPerSecond)),
      p50Ms: Math.max(...parts.map((part) => part.p50Ms)),
      p99Ms: Math.max(...parts.map((part) => part.p99Ms)),
    };
  });
}

async function runRequests(port: number, load: Load, test: Test, requests: number): Promise<Measurement> {
  if (test === 'EXEC') return runTransactions(port, load, requests);
  if (test === 'PUBLISH') return runMessages(port, load, requests);
  const { connections, valueBytes, pipeline } = load;
  const args = ['-p', port, '-c', connections, '-d', valueBytes, '-n', requests, '-P', pipeline, '--csv'];
  const words = CUSTOM_COMMANDS[test];
  if (words === undefined) args.push('-t', test.toLowerCase());
  if (load.keys !== undefined) args.push('-r', randomKeys(load.keys, load.cluster));
  if (load.cluster) args.push('--cluster');
  if (load.threads > 1) args.push('--threads', load.threads);
  if (load.database > 0) args.push('--dbnum', load.database);
  if (words !== undefined) args.push(...words);
  const output = await run('redis-benchmark', args.map(String));
  const rows = parseBenchmarkCsv(output);
  // A custom command's row is named after its full command line, so take the first row.
  const measured = words === undefined ? rows.get(SHOWN_AS[test] ?? test) : [...rows.values()][0];
  if (measured === undefined) throw new Error(`redis-benchmark did not finish ${test}:\n${output}`);
  return measured;
}

/** Returns the `-r` value for `keys` keys in total. With `--cluster`, `-r` applies per slot. */
export function randomKeys(keys: number, cluster: boolean): number {
  return cluster ? Math.ceil(keys / SLOT_COUNT) : keys;
}

function run(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], timeout: RUN_MS_MAX });
    const output: string[] = [];
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8');
      stream.on('data', (text: string) => output.push(text));
    }
    child.on('error', reject);
    child.on('close', (code, signal) => {
      const text = output.join('');
      if (code === 0) resolve(text);
      else reject(new Error(`${program} ${args.join(' ')} ended with ${signal ?? `exit code ${code}`}:\n${text}`));
    });
  });
}
