/** `DUMP` and `RESTORE`: values in the formats of Redis and Valkey. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { type Expiring, expiryAt, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import type { BackupSibling } from '../../datatypes/rdb/file-parser.js';
import { RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { decodeForRestore, type PayloadError, type RestoredValue } from '../../datatypes/rdb/restored-value.js';
import { STRING_TYPE } from '../../datatypes/rdb/value-types.js';
import { replaceCollection } from '../../datatypes/replace-collection.js';
import { expiryOf } from '../arguments/expiry.js';
import { keyAt } from '../arguments/key-argument.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { asCommandError, CommandError, fail, NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { DELETE, putString, readRow, update } from '../key-access.js';
import { type Program, runAtomically, runDirectly, type Steps } from '../program.js';
import { OK, type Reply, writeReply } from '../reply.js';
import type { Server } from '../server.js';
import { EMPTY_CONTEXT, setIfAbsent } from '../strings/put-string.js';
import { hasVisibleValue, keepsSiblings } from '../visible-sibling.js';
import { copyCollection } from './copy-collection.js';
import { dumpPiece, dumpVersion } from './dump-version.js';

const BUSY_KEY = 'BUSYKEY Target key name already exists.';
const BAD_VERSION = `ERR VERSION must be an RDB version from ${RDB_VERSION.redis70} to ${RDB_VERSION.redis88}`;
const ONLY_STRINGS = 'ERR only strings have siblings';
const STRICT_SIBLINGS = 'ERR the key has siblings, which a strict keyspace can not store';
const FREQ_MAX = 255n;
const FIRST_OPTION = 4;
const EXPIRED = 1;
/** `RESTORE … REPLACE` writes collections up to this size without reading the key first. */
const BLIND_WRITE_ELEMENTS_MAX = 512;
/** Larger collection payloads are parsed incrementally, with the key locked. */
const SYNC_PARSE_BYTES_MAX = 32 * 1024;
const PAYLOAD_ERRORS: Readonly<Partial<Record<PayloadError, string>>> = {
  footer: 'ERR DUMP payload version or checksum are wrong',
  data: 'ERR Bad data format',
  'unknown type': 'ERR Bad data format: values of this type are not known here',
};

function isValidDump(args: readonly Buffer[]): boolean {
  const hasCursor = args.length === 6 && keyword(args[4]) === 'CURSOR';
  return args.length === 2 || ((args.length === 4 || hasCursor) && keyword(args[2]) === 'VERSION');
}

const dump: Handler = (call) => {
  const { args } = call;
  if (!isValidDump(args)) fail(wrongArity('dump'));
  const address = keyAt(call, 1);
  if (args.length > 2) {
    const version = Number(parseInt64(args[3]));
    if (!(version >= RDB_VERSION.redis70 && version <= RDB_VERSION.redis88)) fail(BAD_VERSION);
    const cursor = args.at(5)?.toString('latin1');
    return runDirectly(call, (keys) =>
      cursor === undefined
        ? dumpVersion(call, keys, address, version)
        : dumpPiece(call, keys, address, version, cursor),
    );
  }
  runDirectly(call, function* (keys) {
    return (yield* dumpVersion(call, keys, address, RDB_VERSION.redis88))?.[0];
  });
};

interface RestoreOptions {
  readonly replaces: boolean;
  readonly isAbsolute: boolean;
  readonly frequency: number | undefined;
  /** Older concurrent values, newest first. */
  readonly siblings: readonly BackupSibling[];
}

/** `IDLETIME` is validated but ignored. */
function parseOptions(args: readonly Buffer[]): RestoreOptions {
  let replaces = false;
  let isAbsolute = false;
  let frequency: number | undefined;
  const siblings: BackupSibling[] = [];
  let given: 'IDLETIME' | 'FREQ' | undefined;
  for (let i = FIRST_OPTION; i < args.length; i++) {
    const word = keyword(args[i]);
    const hasValue = i + 1 < args.length;
    if (word === 'REPLACE') {
      replaces = true;
    } else if (word === 'ABSTTL') {
      isAbsolute = true;
    } else if (word === 'SIBLING' && i + 2 < args.length) {
      const expiryMs = Number(parseInt64(args[i + 2]));
      if (!(expiryMs >= 0 && expiryMs <= Number.MAX_SAFE_INTEGER)) fail(NOT_AN_INTEGER);
      siblings.push({ value: args[i + 1], expiryMs });
      i += 2;
    } else if ((word === 'IDLETIME' || word === 'FREQ') && hasValue && (given === undefined || given === word)) {
      const value = integerOf(args[++i]);
      if (word === 'IDLETIME' && value < 0n) fail('ERR Invalid IDLETIME value, must be >= 0');
      if (word === 'FREQ' && (value < 0n || value > FREQ_MAX)) fail('ERR Invalid FREQ value, must be >= 0 and <= 255');
      if (word === 'FREQ') frequency = Number(value);
      given = word;
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return { replaces, isAbsolute, frequency, siblings };
}

const restore: Handler = (call) => {
  const { server, connection, args } = call;
  const address = keyAt(call, 1);
  const options = parseOptions(args);
  const { replaces } = options;
  if (options.siblings.length > 0) return restoreSiblings(call, address, options);
  function* parse(): Work<Restorable | CommandError> {
    try {
      return yield* parseRestore(call, options);
    } catch (thrown) {
      return asCommandError(thrown);
    }
  }
  if (args[3].length > SYNC_PARSE_BYTES_MAX && args[3][0] !== STRING_TYPE) {
    return runAtomically(call, [address], function* (tx) {
      return yield* restoreKey(server, tx, address, yield* parse(), options);
    });
  }
  const given = runToCompletion(parse());
  // Charge the parse to the time slice: it is slower than most commands, and thousands of payloads may be pipelined.
  connection.context.scheduler.recordReply(server.clock.monotonicUs());
  const program: Program = (keys) => restoreKey(server, keys, address, given, options);
  // A string is restored with a single write, so it needs no transaction.
  if (given instanceof CommandError || given.value.type === 'string') runDirectly(call, program);
  // Read the key first: if it is missing, a large collection's elements can be written directly to their own rows.
  else if (!replaces || given.value.count > BLIND_WRITE_ELEMENTS_MAX) runAtomically(call, [address], program);
  else runAtomically(call, [], program, [address]);
};

/** `RESTORE … SIBLING value expiry …`: writes the payload's string and its older siblings atomically. */
function restoreSiblings(call: Call, address: Address, options: RestoreOptions): void {
  const { server } = call;
  if (server.node.strict.covers(address)) fail(STRICT_SIBLINGS);
  const given = runToCompletion(parseRestore(call, options));
  if (given.value.type !== 'string') fail(ONLY_STRINGS);
  const max = server.node.valueBytesMax;
  if (options.siblings.some(({ value }) => value.length > max)) fail(tooLong(max));
  // An expired newest value is written too: with reconcile=newest it must go on hiding the older ones.
  const siblings = [{ value: given.value.text, ...(given.expiry ?? { expiryMs: EXPIRED }) }, ...options.siblings];
  runAtomically(call, [address], function* (tx) {
    if (!options.replaces && hasVisibleValue(server, address, yield* readRow(tx, address), tx.nowMs())) fail(BUSY_KEY);
    // The oldest sibling replaces the current value. The others use an empty context, so they become its siblings.
    for (const [index, { value, ...expiry }] of siblings.toReversed().entries()) {
      yield* putString(tx, address, index === 0 ? undefined : EMPTY_CONTEXT, value, expiry);
      yield;
    }
    return OK;
  });
}

function tooLong(max: number): string {
  return `ERR value is longer than ${max} bytes (value-max-len)`;
}

interface Restorable {
  readonly value: RestoredValue;
  /** Undefined if it has passed or overflows. */
  readonly expiry: Expiring | undefined;
}

/** Decodes the payload and TTL of `RESTORE`. */
function* parseRestore({ server, job, args }: Call, { isAbsolute }: RestoreOptions): Work<Restorable> {
  const ttl = integerOf(args[2]);
  if (ttl < 0n) fail('ERR Invalid TTL value, must be >= 0');
  const max = server.node.valueBytesMax;
  const given = yield* decodeForRestore(args[3], max, job.nowMs());
  if (given === 'too long') fail(tooLong(max));
  if (typeof given === 'string') fail(PAYLOAD_ERRORS[given] ?? given.replace('unsupported', 'ERR Bad data format'));
  const nowMs = job.nowMs();
  if (given.type !== 'string' && given.isExpired) return { value: given, expiry: undefined };
  if (ttl === 0n) return { value: given, expiry: NO_EXPIRY };
  const expiry = expiryOf(ttl, 'milliseconds', isAbsolute, nowMs);
  return { value: given, expiry: expiry !== undefined && expiry.expiryMs > nowMs ? expiry : undefined };
}

function* restoreKey(
  server: Server,
  keys: Keys,
  address: Address,
  given: Restorable | CommandError,
  { replaces, frequency }: RestoreOptions,
): Steps<Reply> {
  const reply = yield* writeRestored(server, keys, address, given, replaces);
  if (frequency === undefined) return reply;
  // A new key enters the cache with the commit, which precedes the reply.
  return (out) => {
    server.node.replica.space.setFrequency(address, frequency);
    writeReply(out, reply);
  };
}

function* writeRestored(
  server: Server,
  keys: Keys,
  address: Address,
  given: Restorable | CommandError,
  replaces: boolean,
): Steps<Reply> {
  if (given instanceof CommandError || given.expiry === undefined) {
    // As in Redis, `BUSYKEY` takes precedence over argument errors.
    if (!replaces && hasVisibleValue(server, address, yield* readRow(keys, address), keys.nowMs())) fail(BUSY_KEY);
    if (given instanceof CommandError) throw given;
    // The new value has already expired, so only delete the old one, as Redis does.
    if (replaces) yield* update(keys, address, DELETE);
    return OK;
  }
  const { value, expiry } = given;
  if (value.type !== 'string') {
    const expiryMs = expiryAt(expiry, keys.nowMs());
    return (yield* copyCollection(keys, address, { ...value, expiryMs }, replaces, () => true)) ? OK : fail(BUSY_KEY);
  }
  const set = setIfAbsent(server, address, value.text, expiry);
  if (!replaces) return (yield* update(keys, address, set)) ? OK : fail(BUSY_KEY);
  // Replacing all siblings needs a read-modify-write: an update without a context supersedes every version it reads.
  if (keepsSiblings(server, address)) yield* update(keys, address, { ...set, condition: 'always', context: undefined });
  else yield* putString(keys, address, undefined, value.text, expiry);
  return OK;
}

export const dumpCommands: readonly CommandRow[] = [
  {
    name: 'dump',
    complexity: 'O(B) to read and encode a value of B bytes',
    summary:
      'Serialize a value in RDB format; with VERSION, also return its expiry and siblings; with CURSOR, in pieces',
    arity: -2,
    hasValidForm: isValidDump,
    extraArguments: [
      { name: 'rdb-version', type: 'integer', token: 'VERSION', flags: ['optional'] },
      { name: 'cursor', type: 'string', token: 'CURSOR', flags: ['optional'] },
    ],
    run: dump,
  },
  {
    name: 'restore',
    complexity: 'O(B+N*log(N)) to decode B bytes and store N elements in order',
    summary: 'Create a key from a DUMP payload of Cartwheel, Redis or Valkey',
    extraArguments: [
      {
        name: 'sibling',
        type: 'block',
        token: 'SIBLING',
        flags: ['optional', 'multiple', 'multiple_token'],
        arguments: [
          { name: 'value', type: 'string' },
          { name: 'unix-time-milliseconds', type: 'unix-time' },
        ],
      },
    ],
    onKey: replaceCollection,
    run: restore,
  },
  {
    name: 'restore-asking',
    complexity: 'That of RESTORE',
    isForSystem: true,
    summary: 'Variant of RESTORE that Redis Cluster nodes send during MIGRATE',
    run: restore,
  },
];
