/**
 * `MIGRATE`: sends keys to another server with `RESTORE`, then deletes those that were accepted and have not changed
 * since.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { InFlight } from '../../client/in-flight.js';
import type { Words } from '../../datatypes/rdb/rdb-codec.js';
import { divided, explainRefusal, isDivisible } from '../../migration/to-redis/module-values.js';
import { BULK_BYTES_MIN, bulkBytesMax } from '../../migration/to-redis/size-limit.js';
import type { KeySpec } from '../../protocol/catalog/described-command.js';
import { type ExpiringFields, expiryCommands } from '../../types/hash/rdb.js';
import { checkKeys } from '../arguments/key-argument.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { CommandError, fail, NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { respondWith } from '../errors.js';
import { DELETE, readRows, update } from '../key-access.js';
import { hasNewElements, isVisible, type KeySnapshot, snapshotKey, stateOf } from '../key-state.js';
import { runAtomically, runProgram, type Steps } from '../program.js';
import { OK, type Reply, simple } from '../reply.js';
import type { Server } from '../server.js';
import { keepsSiblings } from '../visible-sibling.js';
import { MigrateTarget, MigrationError, type TargetAddress } from './migrate-target.js';
import { readDumped } from './read-dumped.js';

const KEY_AT = 3;
const FIRST_OPTION = 6;
const DEFAULT_TIMEOUT_MS = 1000;
/** How long the target keeps an incomplete value after its latest chunk. */
const PARTIAL_TTL_MS = '60000';
const LOST_AT_TARGET = 'ERR A key was deleted or replaced at the target instance during the transfer';
const HAS_KEY_TOO = 'ERR When using MIGRATE KEYS option, the key argument must be set to the empty string';
const IN_TRANSACTION = 'ERR MIGRATE waits for another server, and so can not be part of a transaction';
const HAS_SIBLINGS = 'ERR A key has siblings, of which the target instance could take only one. Merge them first';
const NO_FIELD_EXPIRY = 'ERR A hash has fields that expire, which the target instance does not support';
const CHANGED =
  'ERR Keys were changed during the transfer. They were kept here, and the target instance has their previous values';

interface Options {
  readonly copies: boolean;
  readonly replaces: boolean;
  /** Argument indexes of the credentials after `AUTH` or `AUTH2`. */
  readonly login: readonly number[];
  readonly keys: readonly number[];
}

/** Returns the number of credential arguments that follow the option `word`. */
function passwordWords(word: string): number {
  return word === 'AUTH' ? 1 : word === 'AUTH2' ? 2 : 0;
}

/** Parses the options. Returns Redis's error text if they are invalid. */
function readOptions(args: readonly Buffer[]): Options | string {
  const given = { copies: false, replaces: false, login: [] as readonly number[] };
  for (let at = FIRST_OPTION; at < args.length; at++) {
    const word = keyword(args[at]);
    const words = passwordWords(word);
    if (words > 0 && at + words < args.length) {
      given.login = [at + 1, at + 2].slice(0, words);
      at += words;
    } else if (word === 'COPY') given.copies = true;
    else if (word === 'REPLACE') given.replaces = true;
    else if (word !== 'KEYS') return SYNTAX_ERROR;
    else if (args[KEY_AT]?.length !== 0) return HAS_KEY_TOO;
    else return { ...given, keys: [...args.keys()].slice(at + 1) };
  }
  return { ...given, keys: [KEY_AT] };
}

function keysIn(args: readonly Buffer[]): readonly number[] {
  const options = readOptions(args);
  return typeof options === 'string' || options.keys.length === 0 ? [KEY_AT] : options.keys;
}

function secretsIn(args: readonly Buffer[]): readonly number[] {
  return args.flatMap((word, at) => {
    const words = at < FIRST_OPTION ? 0 : passwordWords(keyword(word));
    return [at + 1, at + 2].slice(0, words);
  });
}

function migrate(call: Call) {
  const { server, connection, job, args } = call;
  const options = readOptions(args);
  if (typeof options === 'string') fail(options);
  const [port, db, timeoutMs] = [parseInt64(args[2]), parseInt64(args[4]), parseInt64(args[5])];
  if (port === undefined || db === undefined || timeoutMs === undefined) fail(NOT_AN_INTEGER);
  if (job.isNested) fail(IN_TRANSACTION);
  checkKeys(call, KEY_AT);
  const target: TargetAddress = {
    host: args[1].toString(),
    port: Number(port),
    db: `${db}`,
    login: options.login.map((at) => args[at]),
    timeoutMs: timeoutMs > 0n ? Number(timeoutMs) : DEFAULT_TIMEOUT_MS,
  };
  connection.requests.runExclusive(call.slot, () => {
    const keys = options.keys.map((at) => ({ name: args[at], address: job.addressOf(args[at]) }));
    void sendAll(server, job.keys, keys, target, options.replaces).then((sent) => end(call, sent, options.copies));
  });
}

interface SentKeys {
  found: number;
  /** Keys accepted by the target, with their state at the time they were read. */
  readonly accepted: { readonly address: Address; readonly mark: KeySnapshot }[];
  /** The first error encountered. */
  error: string | undefined;
}

/** Sends the keys to the target. Migration errors are returned in the result rather than thrown. */
async function sendAll(
  server: Server,
  session: Keys,
  keys: readonly { readonly name: Buffer; readonly address: Address }[],
  address: TargetAddress,
  replaces: boolean,
): Promise<SentKeys> {
  const sent: SentKeys = { found: 0, accepted: [], error: undefined };
  const inFlight = new InFlight();
  let target: MigrateTarget | undefined;
  const recordError = (error: unknown): void => {
    if (!(error instanceof MigrationError)) throw error;
    sent.error ??= error.message;
    // Continue with the other keys unless the error is fatal.
    if (error.isFatal) throw error;
  };
  try {
    for (const { name, address: from } of keys) {
      const read = await readForMigration(server, session, from);
      if (read === undefined) continue;
      sent.found++;
      target ??= await MigrateTarget.open(server.security, address);
      const to = target;
      await inFlight.add(read.value.length, () =>
        restore(to, name, read, replaces).then(
          () => void sent.accepted.push({ address: from, mark: read.mark }),
          recordError,
        ),
      );
    }
    await inFlight.end();
  } catch (error) {
    if (!(error instanceof MigrationError)) throw error;
    sent.error ??= error.message;
  }
  target?.close();
  return sent;
}

interface ReadKey {
  readonly mark: KeySnapshot;
  readonly value: Buffer;
  /** Absolute expiry in ms, or 0 for none. */
  readonly expiryMs: number;
  readonly expiringFields: ExpiringFields;
}

/** Resolves to undefined if the key is missing. Rejects if the read fails or the key has siblings. */
function readForMigration(server: Server, session: Keys, address: Address): Promise<ReadKey | undefined> {
  function* read(): Steps<ReadKey | undefined> {
    const mark = yield* snapshotKey(server, session, address);
    if (!isVisible(mark.state)) return undefined;
    const dump = yield* readDumped(server, session, address);
    if (dump === undefined) return undefined;
    const { dumped, expiryMs, hasSiblings } = dump;
    if (hasSiblings && keepsSiblings(server, address)) fail(HAS_SIBLINGS);
    return { mark, value: dumped.payload, expiryMs, expiringFields: dumped.expiringFields() };
  }
  return new Promise((resolve, reject) => {
    runProgram<ReadKey | undefined>(session, read, (result) =>
      result instanceof CommandError ? reject(new MigrationError(result.text, true)) : resolve(result),
    );
  });
}

async function restore(target: MigrateTarget, name: Buffer, read: ReadKey, replaces: boolean): Promise<void> {
  const { value, expiryMs, expiringFields } = read;
  if (expiringFields.size > 0) {
    const [known] = (await target.request('COMMAND', 'INFO', 'hpexpireat')) as readonly unknown[];
    if (!Array.isArray(known)) throw new MigrationError(NO_FIELD_EXPIRY, false);
  }
  const mayBeTooLong = value.length > BULK_BYTES_MIN && isDivisible(value);
  const bytesMax = mayBeTooLong ? await bulkBytesMax((...words) => target.call(...words)) : value.length;
  const { payload, chunks } = divided(name, value, bytesMax);
  const isWhole = payload === value;
  const ttl = isWhole ? `${expiryMs}` : PARTIAL_TTL_MS;
  const options = [...(isWhole ? ['ABSTTL'] : []), ...(replaces ? ['REPLACE'] : [])];
  await target.request('RESTORE', name, ttl, payload, ...options).catch((error: MigrationError) => {
    throw new MigrationError(explainRefusal(error.message, payload), error.isFatal);
  });
  if (!isWhole) await complete(target, name, chunks, expiryMs);
  for (const command of expiryCommands(name, expiringFields)) await target.request(...command);
}

/** A partly written value would give wrong answers, so it is deleted, or expires if the connection is lost. */
async function complete(target: MigrateTarget, name: Buffer, chunks: Iterable<Words>, expiryMs: number): Promise<void> {
  try {
    for (const command of chunks)
      await Promise.all([target.request(...command), target.request('PEXPIRE', name, PARTIAL_TTL_MS)]);
    const isThere = await target.request(...(expiryMs === 0 ? ['PERSIST', name] : ['PEXPIREAT', name, `${expiryMs}`]));
    if (isThere !== 1) throw new MigrationError(LOST_AT_TARGET, false);
  } catch (error) {
    await target.call('DEL', name);
    throw error;
  }
}

/** Deletes the sent keys that are unchanged, and replies. The deletions are committed even if the reply is an error. */
function end(call: Call, { found, accepted, error }: SentKeys, copies: boolean): void {
  const reply = (isChanged: boolean): Reply => {
    if (error !== undefined || isChanged) fail(error ?? CHANGED);
    return found === 0 ? simple('NOKEY') : OK;
  };
  const addresses = accepted.map(({ address }) => address);
  function* deleteUnchanged(keys: Keys): Steps<Reply> {
    const unchanged: Address[] = [];
    yield* readRows(keys, addresses, (at, object) => {
      const { address, mark } = accepted[at];
      const isSame = mark.state === stateOf(call.server, address, object, keys.nowMs());
      if (isSame && !hasNewElements(call.server, keys, address, object, mark)) unchanged.push(address);
      return true;
    });
    for (const address of unchanged) {
      yield* update(keys, address, DELETE);
      yield;
    }
    return reply(unchanged.length < accepted.length);
  }
  if (copies || accepted.length === 0) respondWith(call, undefined, () => reply(false));
  else runAtomically(call, addresses, deleteUnchanged);
}

const ONE: KeySpec = { first: KEY_AT, last: KEY_AT, step: 1, flags: ['RW', 'access', 'delete'] };
const SEVERAL: KeySpec = {
  ...{ first: 0, last: -1, step: 1, flags: ['RW', 'access', 'delete', 'incomplete'] },
  find: keysIn,
  option: { word: 'KEYS', from: -2 },
};

export const migrateCommands: readonly CommandRow[] = [
  {
    name: 'migrate',
    keys: { ...ONE, find: keysIn, parts: [ONE, SEVERAL] },
    secretArguments: secretsIn,
    complexity:
      'O(N) to read and send the keys, where N is the number of their elements, and as much for the server that takes them.',
    summary: 'Move keys to another server',
    run: migrate,
  },
];
