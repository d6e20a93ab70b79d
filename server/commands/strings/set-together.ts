/** `MSETNX` and `MSETEX`: all keys or none, in one step. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import type { Server } from '../../server.js';
import { refusesKeys, refusesValues } from '../arguments/key-argument.js';
import { INT32_MAX, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { SYNTAX_ERROR, wrongArity } from '../errors.js';
import { readable, shownAt, shownExpiryMs } from '../shown-sibling.js';
import { getEach, inOneStep, putAll, type Steps } from '../steps.js';
import { contextOfPlainPut } from './put-string.js';
import { parseSetArguments, type SetArguments } from './set-arguments.js';

interface Pair {
  readonly address: Address;
  readonly value: Buffer;
}

const msetnx: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (args.length % 2 === 0) return refuse(server, slot, wrongArity('msetnx'));
  if (refusesKeys(call, 1, 2) || refusesValues(call, 2, 2)) return;
  setTogether(call, pairsIn(connection, args.slice(1)), { condition: 'absent', keepTtl: false, expiryMs: 0 });
};

const msetex: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const count = parseInt64(args[1]) ?? 0n;
  if (count < 1n || count > INT32_MAX) return refuse(server, slot, 'ERR invalid numkeys value');
  const end = 2 + 2 * Number(count);
  if (end > args.length) return refuse(server, slot, 'ERR wrong number of key-value pairs');
  const options = parseSetArguments(args, server.clock.nowMs(), end, 'msetex');
  if (typeof options === 'string') return refuse(server, slot, options);
  const { condition, keepTtl, expiryMs, get, token } = options;
  if (typeof condition !== 'string' || get || token !== undefined) return refuse(server, slot, SYNTAX_ERROR);
  if (refusesKeys(call, 2, 2) || refusesValues(call, 3, 2)) return;
  setTogether(call, pairsIn(connection, args.slice(2, end)), { condition, keepTtl, expiryMs });
};

/** The keys with their values. If a key is given twice, its last value counts, as in Redis. */
function pairsIn({ db, session }: Call['connection'], words: readonly Buffer[]): readonly Pair[] {
  const pairs = new Map<string, Pair>();
  for (let at = 0; at < words.length; at += 2) {
    const address = session.addressOf(db, words[at]);
    pairs.set(address.key, { address, value: words[at + 1] });
  }
  return [...pairs.values()];
}

type Options = Pick<SetArguments, 'condition' | 'keepTtl' | 'expiryMs'>;

function setTogether(call: Call, pairs: readonly Pair[], options: Options): void {
  const reads = options.condition !== 'always' || options.keepTtl;
  inOneStep(
    call,
    pairs.map(({ address }) => ({ address, reads })),
    (within) => setAll(call.server, within, pairs, options, reads),
    (isSet) => {
      call.slot.out.integer(isSet ? 1 : 0);
      return undefined;
    },
  );
}

/** Returns whether all keys were as the condition wants them, and are set. */
function* setAll(
  server: Server,
  within: Keys,
  pairs: readonly Pair[],
  { condition, keepTtl, expiryMs }: Options,
  reads: boolean,
): Steps<boolean | Failure> {
  const expiries = new Map<string, number>();
  let isMet = true;
  const look = (address: Address, object: ObjectBytes | undefined): boolean => {
    const read = readable(server, object);
    const at = shownAt(server, address, read);
    const isThere = read !== undefined && at >= 0;
    if (isThere) expiries.set(address.key, shownExpiryMs(read, at));
    isMet &&= condition === 'always' || isThere === (condition === 'present');
    return isMet;
  };
  const addresses = pairs.map(({ address }) => address);
  const unread = reads ? yield* getEach(within, addresses, look) : undefined;
  if (unread !== undefined || !isMet) return unread ?? false;
  const rows = pairs.map(({ address, value }) => ({
    address,
    context: contextOfPlainPut(server, address),
    written: { tombstone: false, expiryMs: keepTtl ? (expiries.get(address.key) ?? 0) : expiryMs, value },
  }));
  return (yield* putAll(within, rows)) ?? true;
}

/** `MSETNX` and `MSETEX`. */
export const setTogetherCommands: readonly CommandRow[] = [
  {
    name: 'msetnx',
    complexity: 'O(N) where N is the number of keys to set.',
    summary: 'Set multiple keys to multiple values, only if none of the keys exist. It is one step',
    run: msetnx,
  },
  {
    name: 'msetex',
    keys: { first: 2, last: -1, step: 2, countAt: 1, flags: ['OW', 'update'] },
    complexity: 'O(N) where N is the number of keys to set.',
    summary:
      'Set multiple keys to multiple values, and say when they expire, if all of them exist or none. It is one step',
    run: msetex,
  },
];
