/** Writes of whole strings that do more than `SET`: SETNX, SETEX, PSETEX, GETSET, GETDEL, GETEX. */

import type { Failure } from '../../../cluster/failure.js';
import type { Change } from '../../../cluster/updates/change.js';
import { EXPIRE_IF_STRING } from '../../../cluster/updates/expire.js';
import { GETDEL_CHANGE } from '../../../cluster/updates/string-operations.js';
import { EXPIRY_OPTIONS, type ExpiryUnit, type GivenExpiry, positiveExpiryMs } from '../arguments/expiry.js';
import { refusesKey, refusesValue } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { refusesFailure, SYNTAX_ERROR } from '../errors.js';
import { changeString } from './change-string.js';
import { contextOfPlainPut, putPlain, setWithOptions, writeBulkOrNull } from './put-string.js';
import { readString } from './read-string.js';

const NEVER = 0;
const FIRST_OPTION = 2;
/** The command may have run twice. Then the first run has deleted the value that the reply needs. */
const VALUE_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable, and the value that it deleted can not be told any more',
};

const setNx: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1]) || refusesValue(call, args[2])) return;
  const address = connection.addressOf(args[1]);
  const change: Change = {
    kind: 'set',
    condition: 'absent',
    keepExpiry: false,
    expiryMs: NEVER,
    value: args[2],
    context: contextOfPlainPut(server, address),
    answersPrevious: false,
  };
  connection.session.modify(address, change, undefined, (_state, failure, applied) => {
    if (refusesFailure(server, slot, failure)) return;
    slot.out.integer(applied ? 1 : 0);
    slot.complete();
  });
};

function setExHandler(name: string, unit: ExpiryUnit): Handler {
  return (call) => {
    const { server, slot, args } = call;
    if (refusesKey(call, args[1]) || refusesValue(call, args[3])) return;
    const expiryMs = positiveExpiryMs({ argument: args[2], unit, isAbsolute: false }, name, server.clock.nowMs());
    if (typeof expiryMs === 'string') return refuse(server, slot, expiryMs);
    putPlain(call, call.connection.addressOf(args[1]), { tombstone: false, expiryMs, value: args[3] });
  };
}

const getSet: Handler = (call) => {
  const { args } = call;
  if (refusesKey(call, args[1]) || refusesValue(call, args[2])) return;
  const options = { condition: 'always', get: true, keepTtl: false, expiryMs: NEVER } as const;
  setWithOptions(call, call.connection.addressOf(args[1]), args[2], options, undefined);
};

const getDel: Handler = (call) => {
  const { server, slot, args } = call;
  if (refusesKey(call, args[1])) return;
  changeString(call, GETDEL_CHANGE, (value) => {
    server.statistics.countLookup(value !== undefined);
    writeBulkOrNull(slot, value);
  });
};

interface GetExOptions {
  readonly expiry: GivenExpiry | undefined;
  readonly persists: boolean;
}

/** The options of `GETEX`, or the error. */
function parseGetExOptions(args: readonly Buffer[]): GetExOptions | string {
  let said: string | undefined;
  let expiry: GivenExpiry | undefined;
  for (let i = FIRST_OPTION; i < args.length; i++) {
    const word = keyword(args[i]);
    const option = EXPIRY_OPTIONS.get(word);
    if ((option === undefined && word !== 'PERSIST') || (said ?? word) !== word) return SYNTAX_ERROR;
    said = word;
    if (option === undefined) continue;
    i++;
    if (i >= args.length) return SYNTAX_ERROR;
    // If an option is given twice, the last one counts, as in Redis.
    expiry = { ...option, argument: args[i] };
  }
  return { expiry, persists: said === 'PERSIST' };
}

const getEx: Handler = (call) => {
  const { server, slot, args } = call;
  const options = parseGetExOptions(args);
  if (typeof options === 'string') return refuse(server, slot, options);
  const nowMs = server.clock.nowMs();
  const expiryMs = options.expiry === undefined ? NEVER : positiveExpiryMs(options.expiry, 'getex', nowMs);
  if (typeof expiryMs === 'string' || (options.expiry === undefined && !options.persists)) {
    readString(call, (value) => {
      // Redis checks the time only if there is something that could expire.
      if (value !== undefined && typeof expiryMs === 'string') return expiryMs;
      writeBulkOrNull(slot, value);
      return undefined;
    });
  } else if (expiryMs !== NEVER && expiryMs <= nowMs) {
    getDel(call);
  } else {
    getAndExpire(call, expiryMs);
  }
};

/** Returns the value and changes its expiry (absolute, ms; 0: never). All siblings stay, as with `EXPIRE`. */
function getAndExpire(call: Call, expiryMs: number): void {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1])) return;
  const address = connection.addressOf(args[1]);
  const change: Change = { kind: 'expire', condition: EXPIRE_IF_STRING, expiryMs };
  connection.session.modify(address, change, undefined, (_s, failure, applied, value) => {
    if (refusesFailure(server, slot, failure ?? (applied && value === undefined ? VALUE_UNKNOWN : undefined))) return;
    server.statistics.countLookup(value !== undefined);
    writeBulkOrNull(slot, value);
    slot.complete();
  });
}

/** SETNX, SETEX, PSETEX, GETSET, GETDEL, GETEX. */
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
