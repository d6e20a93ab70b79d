import { spawn } from 'node:child_process';
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { parseBenchmarkCsv } from './benchmark-csv.js';
import { leadLast } from './lead-last.js';
import type { Measurement } from './measurement.js';
import { runMessages } from './message-load.js';
import { isOfQueues, type Load, PLAIN, type Test } from './plan.js';
import { type Meter, runQueue } from './queue-load.js';
import { runTransactions } from './transaction-load.js';

/** redis-benchmark tries for ever when nobody listens, so every run is given an end. */
const RUN_MS_MAX = 600_000;

const RELEASE = "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end";

/** Commands that redis-benchmark has no test for: it gets their words. It puts a random number into each key. */
const BY_WORDS: Partial<Record<Test, readonly (string | number)[]>> = {
  EVAL: ['EVAL', RELEASE, 1, 'lock:__rand_int__', 'me'],
  // The list of redis-benchmark has the same lead.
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

/** What the output calls a test, where it is not the test's own name. */
const SHOWN_AS: Partial<Record<Test, string>> = {
  MSET: 'MSET (10 keys)',
  LRANGE_100: 'LRANGE_100 (first 100 elements)',
  LRANGE_600: 'LRANGE_600 (first 600 elements)',
};

/**
 * Runs redis-benchmark once against 127.0.0.1:`port` with `requests` requests of one test of the load, or sends as many
 * transactions, messages or jobs. A test of one key goes to a node that holds it and is not its lead.
 * Gives what it measured; rejects with what it printed when it fails.
 */
export async function runLoad(
  port: number,
  load: Load,
  test: Test,
  requests: number,
  meter: Meter = (part) => part(),
): Promise<Measurement> {
  if (isOfQueues(test)) return runQueue(port, load, test, requests, meter);
  const key = KEY_OF[test];
  const [asked] = key === undefined ? [port] : await leadLast(port, key);
  return meter(() => runRequests(asked, load, test, requests));
}

async function runRequests(port: number, load: Load, test: Test, requests: number): Promise<Measurement> {
  if (test === 'EXEC') return runTransactions(port, load, requests);
  if (test === 'PUBLISH') return runMessages(port, load, requests);
  const { connections, valueBytes, pipeline } = load;
  const args = ['-p', port, '-c', connections, '-d', valueBytes, '-n', requests, '-P', pipeline, '--csv'];
  const words = BY_WORDS[test];
  if (words === undefined) args.push('-t', test.toLowerCase());
  if (load.keys !== undefined) args.push('-r', randomKeys(load.keys, load.cluster));
  if (load.cluster) args.push('--cluster');
  if (load.threads > 1) args.push('--threads', load.threads);
  if (load.database > 0) args.push('--dbnum', load.database);
  if (words !== undefined) args.push(...words);
  const output = await run('redis-benchmark', args.map(String));
  const rows = parseBenchmarkCsv(output);
  // Such a command is called by all its words.
  const measured = words === undefined ? rows.get(SHOWN_AS[test] ?? test) : [...rows.values()][0];
  if (measured === undefined) throw new Error(`redis-benchmark did not finish ${test}:\n${output}`);
  return measured;
}

/** `-r` for so many keys. With `--cluster`, redis-benchmark has as many as `-r` says in each slot. */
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
