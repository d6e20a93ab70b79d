/** `SETNX`, `SETEX`, `PSETEX`, `GETSET`, `GETDEL` and `GETEX`. */

import type { Failure } from '../../../cluster/failure.js';
import { EXPIRE_IF_STRING } from '../../../cluster/updates/expire.js';
import { GETDEL_UPDATE } from '../../../cluster/updates/string-operations.js';
import { type Expiring, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import { EXPIRY_OPTIONS, type ExpiryArgument, type ExpiryUnit, positiveExpiry } from '../arguments/expiry.js';
import { checkKey, checkValue, keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { CommandError, caught, fail, SYNTAX_ERROR } from '../command-error.js';
import { errorOf } from '../errors.js';
import { oneIfApplied, readString, updateKey } from '../single-key.js';
import { putPlain, setIfAbsent, setWithOptions } from './put-string.js';

const NEVER = 0;
const FIRST_OPTION = 2;
/** The failure for a retried command whose first attempt already deleted the value to return. */
const VALUE_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable, and the value that it deleted is no longer known',
};

const setNx: Handler = (call) => {
  const address = keyAt(call, 1);
  checkValue(call, call.args[2]);
  updateKey(call, setIfAbsent(call.server, address, call.args[2]), oneIfApplied);
};

function setExHandler(name: string, unit: ExpiryUnit): Handler {
  return (call) => {
    const { job, args } = call;
    checkKey(call, args[1]);
    checkValue(call, args[3]);
    const { expiryMs, ttlMs } = positiveExpiry({ argument: args[2], unit, isAbsolute: false }, name, job.nowMs());
    putPlain(call, call.job.addressOf(args[1]), { tombstone: false, expiryMs, ttlMs, value: args[3] });
  };
}

const getSet: Handler = (call) => {
  const { args } = call;
  checkKey(call, args[1]);
  checkValue(call, args[2]);
  const options = { condition: 'always', get: true, keepTtl: false, expiry: NO_EXPIRY } as const;
  setWithOptions(call, call.job.addressOf(args[1]), args[2], options, undefined);
};

const getDel: Handler = (call) => {
  updateKey(call, GETDEL_UPDATE, (_applied, value) => {
    call.server.statistics.countLookup(value !== undefined);
    return value;
  });
};

interface GetExOptions {
  readonly expiry: ExpiryArgument | undefined;
  readonly persists: boolean;
}

function parseGetExOptions(args: readonly Buffer[]): GetExOptions {
  let chosen: string | undefined;
  let expiry: ExpiryArgument | undefined;
  for (let i = FIRST_OPTION; i < args.length; i++) {
    const word = keyword(args[i]);
    const option = EXPIRY_OPTIONS.get(word);
    if ((option === undefined && word !== 'PERSIST') || (chosen ?? word) !== word) fail(SYNTAX_ERROR);
    chosen = word;
    if (option === undefined) continue;
    i++;
    if (i >= args.length) fail(SYNTAX_ERROR);
    // If an option is repeated, the last one wins, as in Redis.
    expiry = { ...option, argument: args[i] };
  }
  return { expiry, persists: chosen === 'PERSIST' };
}

const getEx: Handler = (call) => {
  const { job, args } = call;
  const { expiry, persists } = parseGetExOptions(args);
  const nowMs = job.nowMs();
  const given = expiry === undefined ? NO_EXPIRY : caught(() => positiveExpiry(expiry, 'getex', nowMs));
  if (given instanceof CommandError) {
    // Redis validates the expiry only if the key exists.
    readString(call, (value) => value && fail(given.text));
  } else if (expiry === undefined && !persists) {
    readString(call, (value) => value);
  } else if (given.expiryMs !== NEVER && given.expiryMs <= nowMs) {
    getDel(call);
  } else {
    getAndExpire(call, given);
  }
};

/** Returns the value and sets its expiry. Preserves all siblings, like `EXPIRE`. */
function getAndExpire(call: Call, { expiryMs, ttlMs }: Expiring): void {
  updateKey(call, { kind: 'expire', condition: EXPIRE_IF_STRING, expiryMs, ttlMs }, (applied, value) => {
    if (applied && value === undefined) throw errorOf(VALUE_UNKNOWN);
    call.server.statistics.countLookup(value !== undefined);
    return value;
  });
}

export const writeCommands: readonly CommandRow[] = [
  { name: 'setnx', summary: 'Set the value of a key, only if the key does not exist', run: setNx },
  { name: 'setex', summary: 'Set the value and expiration of a key', run: setExHandler('setex', 'seconds') },
  {
    name: 'psetex',
    summary: 'Set the value and expiration in milliseconds of a key',
    run: setExHandler('psetex', 'milliseconds'),
  },
  { name: 'getset', summary: 'Set the string value of a key and return its old value', run: getSet },
  { name: 'getdel', summary: 'Get the value of a key and delete the key', run: getDel },
  {
    name: 'getex',
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'access', 'update'],
      notes: 'RW and UPDATE because it changes the TTL',
    },
    summary: 'Get the value of a key and optionally set its expiration',
    run: getEx,
  },
];
