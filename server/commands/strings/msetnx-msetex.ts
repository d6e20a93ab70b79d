/** `MSETNX` and `MSETEX`: atomically set all keys or none. */

import { chunksByBytes, chunksOf } from '../../../cluster/bytes/chunks.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import { BATCH_BYTES_MAX, UNBATCHED_KEYS_MAX } from '../../net/connection/limits.js';
import { checkKeys, checkValues } from '../arguments/key-argument.js';
import { INT32_MAX, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { readRows, update } from '../key-access.js';
import { runAtomically, type Steps, waitFor } from '../program.js';
import { OK, type Reply } from '../reply.js';
import { hasVisibleValue, keepsSiblings } from '../visible-sibling.js';
import { contextOfPlainPut, setIfAbsent } from './put-string.js';
import { parseSetArguments, type SetArguments } from './set-arguments.js';

interface Pair {
  readonly address: Address;
  readonly value: Buffer;
}

const msetnx: Handler = (call) => {
  const { job, args } = call;
  if (args.length % 2 === 0) fail(wrongArity('msetnx'));
  checkKeys(call, 1, 2);
  checkValues(call, 2, 2);
  setAtomically(call, pairsIn(job, args.slice(1)), { condition: 'absent', keepTtl: false, expiry: NO_EXPIRY });
};

const msetex: Handler = (call) => {
  const { job, args } = call;
  const count = parseInt64(args[1]) ?? 0n;
  if (count < 1n || count > INT32_MAX) fail('ERR invalid numkeys value');
  const end = 2 + 2 * Number(count);
  if (end > args.length) fail('ERR wrong number of key-value pairs');
  const options = parseSetArguments(args, job.nowMs(), end, 'msetex');
  const { condition, keepTtl, expiry, get, token } = options;
  if (typeof condition !== 'string' || get || token !== undefined) fail(SYNTAX_ERROR);
  checkKeys(call, 2, 2);
  checkValues(call, 3, 2);
  setAtomically(call, pairsIn(job, args.slice(2, end)), { condition, keepTtl, expiry });
};

/**
 * Runs an `MSET` that is too large for one `putMany` as a transaction. Returns false if its keys need none, or cannot
 * share one.
 */
export function trySetAtomically(call: Call): boolean {
  const pairs = pairsIn(call.job, call.args.slice(1));
  const isOrdered = call.connection.clusterSession.ordersPuts(pairs);
  if (isOrdered) setAtomically(call, pairs, { condition: 'always', keepTtl: false, expiry: NO_EXPIRY }, OK);
  return isOrdered;
}

/** Parses the key-value pairs. */
function pairsIn({ db, keys }: Call['job'], words: readonly Buffer[]): readonly Pair[] {
  return Array.from({ length: words.length / 2 }, (_, at) => ({
    address: keys.addressOf(db, words[2 * at]),
    value: words[2 * at + 1],
  }));
}

type Options = Pick<SetArguments, 'condition' | 'keepTtl' | 'expiry'>;

/** Sets all keys if each of them meets the condition. */
function setAtomically(
  call: Call,
  pairs: readonly Pair[],
  { condition, keepTtl, expiry }: Options,
  success: Reply = 1,
): void {
  const { server } = call;
  const addresses = pairs.map(({ address }) => address);
  const [read, writeOnly] = condition !== 'always' || keepTtl ? [addresses, []] : [[], addresses];
  function* program(keys: Keys): Steps<Reply> {
    let isMet = true;
    yield* readRows(keys, read, (at, object) => {
      isMet &&=
        condition === 'always' ||
        hasVisibleValue(server, addresses[at], object, keys.nowMs()) === (condition === 'present');
      return isMet;
    });
    if (!isMet) {
      for (const step of chunksOf(addresses, UNBATCHED_KEYS_MAX)) {
        for (const address of step) keys.leaveUnchanged?.(address);
        yield;
      }
      return 0;
    }
    // Each pair is a write with its own events, unless a repeated key would become its own sibling.
    const lastPairs = new Map<string, Pair>();
    for (const pair of pairs) if (keepsSiblings(server, pair.address)) lastPairs.set(pair.address.name, pair);
    const isWritten = (pair: Pair): boolean => (lastPairs.get(pair.address.name) ?? pair) === pair;
    for (const step of chunksByBytes(pairs, ({ value }) => value.length, BATCH_BYTES_MAX, UNBATCHED_KEYS_MAX)) {
      if (step[0] !== pairs[0] && call.job.mayPause(pairs.length) && keys.requireOwnBatch())
        yield (resume) => server.timers.endOfTick(resume);
      const rows = step.filter(isWritten).map(({ address, value }) => ({
        address,
        context: contextOfPlainPut(server, address),
        written: { tombstone: false, ...expiry, value },
      }));
      if (!keepTtl) yield* waitFor((done) => keys.putMany(rows, done));
      for (const { address, written } of keepTtl ? rows : [])
        yield* update(keys, address, {
          ...setIfAbsent(server, address, written.value),
          condition: 'always',
          keepExpiry: true,
        });
    }
    return success;
  }
  runAtomically(call, read, program, writeOnly);
}

export const atomicMsetCommands: readonly CommandRow[] = [
  {
    name: 'msetnx',
    complexity: 'O(K) for K keys',
    summary: 'Atomically set multiple keys, only if none of them exist',
    run: msetnx,
  },
  {
    name: 'msetex',
    keys: { first: 2, last: -1, step: 2, countAt: 1, flags: ['OW', 'update'] },
    complexity: 'O(K) for K keys',
    summary: 'Atomically set multiple keys and their expiry, optionally only if all or none of them exist',
    run: msetex,
  },
];
