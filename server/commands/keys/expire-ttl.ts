/** Expiry of keys. The time is absolute and part of the value, so a key expires at the same instant on all replicas. */

import { EXPIRE_IF_GREATER, EXPIRE_IF_LESS, EXPIRE_IF_NONE, EXPIRE_IF_SOME } from '../../../cluster/updates/expire.js';
import { type Expiring, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import { type ExpiryUnit, expiryOf } from '../arguments/expiry.js';
import { integerOf } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { oneIfApplied, readPartOfKey, updateKey } from '../single-key.js';
import { expiryOfKey } from '../visible-sibling.js';

const NEVER = 0;
const REPLY_NO_KEY = -2;
const REPLY_NO_EXPIRY = -1;
const FIRST_CONDITION = 3;

const CONDITION_FLAGS: Readonly<Record<string, number | undefined>> = {
  NX: EXPIRE_IF_NONE,
  XX: EXPIRE_IF_SOME,
  GT: EXPIRE_IF_GREATER,
  LT: EXPIRE_IF_LESS,
};

/** Parses `NX|XX|GT|LT` into bit flags. */
function parseConditions(args: readonly Buffer[]): number {
  let flags = 0;
  for (let i = FIRST_CONDITION; i < args.length; i++) {
    const word = args[i].toString('latin1');
    const flag = CONDITION_FLAGS[word.toUpperCase()];
    if (flag === undefined) fail(`ERR Unsupported option ${word}`, 'latin1');
    flags |= flag;
  }
  const others = EXPIRE_IF_SOME | EXPIRE_IF_GREATER | EXPIRE_IF_LESS;
  if ((flags & EXPIRE_IF_NONE) !== 0 && (flags & others) !== 0) {
    fail('ERR NX and XX, GT or LT options at the same time are not compatible');
  }
  if ((flags & EXPIRE_IF_GREATER) !== 0 && (flags & EXPIRE_IF_LESS) !== 0) {
    fail('ERR GT and LT options at the same time are not compatible');
  }
  return flags;
}

function expireHandler(name: string, unit: ExpiryUnit, isAbsolute: boolean): Handler {
  return (call) => {
    const { job, args } = call;
    const condition = parseConditions(args);
    const expiry = expiryOf(integerOf(args[2]), unit, isAbsolute, job.nowMs());
    if (expiry === undefined) fail(`ERR invalid expire time in '${name}' command`);
    changeExpiry(call, condition, expiry);
  };
}

const persist: Handler = (call) => changeExpiry(call, 0, NO_EXPIRY);

function changeExpiry(call: Call, condition: number, { expiryMs, ttlMs }: Expiring): void {
  updateKey(call, { kind: 'expire', condition, expiryMs, ttlMs }, oneIfApplied);
}

/** `toReply` computes the reply from the absolute expiry and the current time. */
function expiryHandler(toReply: (expiryMs: number, nowMs: number) => number): Handler {
  return (call) => {
    const { server, job } = call;
    readPartOfKey(call, (object, address) => {
      const nowMs = job.nowMs();
      const expiryMs = expiryOfKey(server, address, object, job.nowMs());
      server.statistics.countLookup(expiryMs !== undefined);
      if (expiryMs === undefined) return REPLY_NO_KEY;
      return expiryMs === NEVER ? REPLY_NO_EXPIRY : toReply(expiryMs, nowMs);
    });
  };
}

// Rounds half a second up, as Redis does.
const toSeconds = (ms: number): number => Math.floor((ms + 500) / 1000);

/** `EXPIRE`, `TTL` and similar commands. */
export const expireCommands: readonly CommandRow[] = [
  { name: 'expire', summary: "Set a key's time to live in seconds", run: expireHandler('expire', 'seconds', false) },
  {
    name: 'pexpire',
    summary: "Set a key's time to live in milliseconds",
    run: expireHandler('pexpire', 'milliseconds', false),
  },
  {
    name: 'expireat',
    summary: 'Set the expiration for a key as a UNIX timestamp',
    run: expireHandler('expireat', 'seconds', true),
  },
  {
    name: 'pexpireat',
    summary: 'Set the expiration for a key as a UNIX timestamp specified in milliseconds',
    run: expireHandler('pexpireat', 'milliseconds', true),
  },
  {
    name: 'ttl',
    summary: 'Get the time to live for a key in seconds',
    run: expiryHandler((ms, nowMs) => toSeconds(ms - nowMs)),
  },
  {
    name: 'pttl',
    summary: 'Get the time to live for a key in milliseconds',
    run: expiryHandler((ms, nowMs) => ms - nowMs),
  },
  { name: 'expiretime', summary: 'Get the expiration Unix timestamp for a key', run: expiryHandler(toSeconds) },
  {
    name: 'pexpiretime',
    summary: 'Get the expiration Unix timestamp for a key in milliseconds',
    run: expiryHandler((ms) => ms),
  },
  { name: 'persist', summary: 'Remove the expiration from a key', run: persist },
];
