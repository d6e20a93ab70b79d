/** `DUMP` and `RESTORE`: values in the formats of Redis and Valkey. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { workNow } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Change } from '../../../cluster/updates/change.js';
import type { VersionVector } from '../../../cluster/version/object.js';
import { writeWhole } from '../../collections/whole.js';
import type { Sibling } from '../../rdb/file-parser.js';
import { type RestoredValue, restoring } from '../../rdb/restored-value.js';
import type { PayloadFault } from '../../rdb/value-payload.js';
import { WRITTEN_TYPES } from '../../rdb/value-types.js';
import { RDB_VERSION } from '../../rdb/versioned-payload.js';
import type { Server } from '../../server.js';
import { absoluteExpiryMs } from '../arguments/expiry.js';
import { refusesKey } from '../arguments/key-argument.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type CommandRow, type Handler, refuse } from '../command.js';
import { NOT_AN_INTEGER, refusesFailure, SYNTAX_ERROR, wrongArity } from '../errors.js';
import { keepsSiblings, readable, shownAt } from '../shown-sibling.js';
import { getStep, inOneStep, modifyStep, putStep, runSteps, type Steps, workStep } from '../steps.js';
import { writeBulkOrNull } from '../strings/put-string.js';
import { dumpVersion } from './dump-version.js';
import { copyCollection } from './put-collection.js';
import { readDumped } from './read-dumped.js';
import { writeSiblings } from './restore-siblings.js';

const BUSY_KEY = 'BUSYKEY Target key name already exists.';
const BAD_VERSION = `ERR VERSION must be an RDB version from ${RDB_VERSION.redis70} to ${RDB_VERSION.redis88}`;
const ONLY_STRINGS = 'ERR only strings have siblings';
const STRICT_SIBLINGS = 'ERR the key has siblings, which a strict keyspace can not store';
/** No error. */
const RESTORED = '';
const FREQ_MAX = 255n;
const FIRST_OPTION = 4;
const NEVER = 0;
const EXPIRED = 1;
/** A collection of fewer elements takes the place of whatever is there unread. */
const ELEMENTS_UNREAD_MAX = 512;
/** The collection in a longer payload is read in steps, while the key is taken. */
const READ_AT_ONCE_BYTES_MAX = 32 * 1024;
const NOTHING_SEEN: VersionVector = new Map();
const FAULTS: Readonly<Record<Exclude<PayloadFault, 'too long'>, string>> = {
  footer: 'ERR DUMP payload version or checksum are wrong',
  data: 'ERR Bad data format',
  module: 'ERR Bad data format: this is the value of a module, and there are no modules here',
  'unknown type': 'ERR Bad data format: values of this type are not known here',
};

const dump: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const hasVersion = args.length === 4 && keyword(args[2]) === 'VERSION';
  if (args.length !== 2 && !hasVersion) return refuse(server, slot, wrongArity('dump'));
  if (refusesKey(call, args[1])) return;
  const address = connection.addressOf(args[1]);
  if (hasVersion) {
    const version = Number(parseInt64(args[3]));
    if (!(version >= RDB_VERSION.redis70 && version <= RDB_VERSION.redis88)) return refuse(server, slot, BAD_VERSION);
    return dumpVersion(call, address, version);
  }
  readDumped(server, connection.session, address, (failure, dumped) => {
    if (refusesFailure(server, slot, failure)) return;
    server.statistics.countLookup(dumped !== undefined);
    slot.readBytes = dumped?.payload.length ?? 0;
    writeBulkOrNull(slot, dumped?.payload);
    slot.complete();
  });
};

interface RestoreOptions {
  readonly replaces: boolean;
  readonly isAbsolute: boolean;
  /** Older concurrent values, newest first. */
  readonly siblings: readonly Sibling[];
}

/** The options, or Redis's error. `IDLETIME` and `FREQ` are checked, but have no effect. */
function parseOptions(args: readonly Buffer[]): RestoreOptions | string {
  let replaces = false;
  let isAbsolute = false;
  const siblings: Sibling[] = [];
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
      if (!(expiryMs >= 0 && expiryMs <= Number.MAX_SAFE_INTEGER)) return NOT_AN_INTEGER;
      siblings.push({ value: args[i + 1], expiryMs });
      i += 2;
    } else if ((word === 'IDLETIME' || word === 'FREQ') && hasValue && (given === undefined || given === word)) {
      const value = parseInt64(args[++i]);
      if (value === undefined) return NOT_AN_INTEGER;
      if (word === 'IDLETIME' && value < 0n) return 'ERR Invalid IDLETIME value, must be >= 0';
      if (word === 'FREQ' && (value < 0n || value > FREQ_MAX)) return 'ERR Invalid FREQ value, must be >= 0 and <= 255';
      given = word;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { replaces, isAbsolute, siblings };
}

const restore: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1])) return;
  const options = parseOptions(args);
  if (typeof options === 'string') {
    refuse(server, slot, options);
    return;
  }
  const address = connection.addressOf(args[1]);
  const { replaces } = options;
  const reading = (): Work<Restorable | string> => restorable(server, args, options);
  const answer = (error: string): string | undefined => {
    if (error !== RESTORED) return error;
    slot.out.ok();
    return undefined;
  };
  if (options.siblings.length > 0) {
    const siblings = allSiblings(server, args, address, options);
    if (typeof siblings === 'string') return refuse(server, slot, siblings);
    const steps = (within: Keys): Steps<boolean | Failure> =>
      writeSiblings(server, within, address, siblings, replaces);
    return inOneStep(call, [{ address, reads: true }], steps, (isWritten) => answer(isWritten ? RESTORED : BUSY_KEY));
  }
  if (args[3].length > READ_AT_ONCE_BYTES_MAX && args[3][0] !== WRITTEN_TYPES.string) {
    function* inSteps(within: Keys): Steps<string | Failure> {
      const given = yield* workStep(reading());
      return yield* restoringKey(server, within, address, given, replaces);
    }
    inOneStep(call, [{ address, reads: true }], inSteps, answer);
    return;
  }
  const given = workNow(reading());
  // To read the elements takes longer than most commands, and thousands of payloads may come at once.
  connection.context.share.note(server.clock.monotonicUs());
  const steps = (within: Keys): Steps<string | Failure> => restoringKey(server, within, address, given, replaces);
  if (typeof given === 'object' && given.value.type !== 'string') {
    // The elements of a large one get their rows at once if nothing is there, and somebody has to know that.
    const reads = !replaces || given.value.count > ELEMENTS_UNREAD_MAX;
    inOneStep(call, [{ address, reads }], steps, answer);
    return;
  }
  // A string takes one change or one write, so it needs no turn.
  runSteps(steps(connection.session), (result) => {
    if (typeof result === 'object') return void refusesFailure(server, slot, result);
    const error = answer(result);
    if (error === undefined) slot.complete();
    else refuse(server, slot, error);
  });
};

/** The payload's string and the older siblings, or an error. */
function allSiblings(
  server: Server,
  args: readonly Buffer[],
  address: Address,
  options: RestoreOptions,
): readonly Sibling[] | string {
  if (server.node.strict.covers(address)) return STRICT_SIBLINGS;
  const given = workNow(restorable(server, args, options));
  if (typeof given === 'string') return given;
  if (given.value.type !== 'string') return ONLY_STRINGS;
  const max = server.config.valueMaxLen;
  if (options.siblings.some(({ value }) => value.length > max)) return tooLong(max);
  // An expired newest value is written too: with reconcile=newest it must go on hiding the older ones.
  return [{ value: given.value.text, expiryMs: given.expiryMs ?? EXPIRED }, ...options.siblings];
}

function tooLong(max: number): string {
  return `ERR value is longer than ${max} bytes (value-max-len)`;
}

interface Restorable {
  readonly value: RestoredValue;
  /** Absolute, ms; 0: never. Undefined: it is over, or overflows. */
  readonly expiryMs: number | undefined;
}

/** What is to be written, or Redis's error. */
function* restorable(
  server: Server,
  args: readonly Buffer[],
  { isAbsolute }: RestoreOptions,
): Work<Restorable | string> {
  const ttl = parseInt64(args[2]);
  if (ttl === undefined) return NOT_AN_INTEGER;
  if (ttl < 0n) return 'ERR Invalid TTL value, must be >= 0';
  const max = server.config.valueMaxLen;
  const given = yield* restoring(args[3], max, server.clock.nowMs());
  if (given === 'too long') return tooLong(max);
  if (typeof given === 'string') return FAULTS[given];
  const nowMs = server.clock.nowMs();
  if (given.type !== 'string' && given.isOver) return { value: given, expiryMs: undefined };
  if (ttl === 0n) return { value: given, expiryMs: NEVER };
  const expiryMs = absoluteExpiryMs(ttl, 'milliseconds', isAbsolute, nowMs);
  return { value: given, expiryMs: expiryMs !== undefined && expiryMs > nowMs ? expiryMs : undefined };
}

function* restoringKey(
  server: Server,
  within: Keys,
  address: Address,
  given: Restorable | string,
  replaces: boolean,
): Steps<string | Failure> {
  const isWritable = typeof given === 'object' && given.expiryMs !== undefined;
  if (!replaces && !isWritable) {
    // As in Redis, an existing key is reported before wrong arguments.
    const { failure, object } = yield* getStep(within, address);
    if (failure !== undefined) return failure;
    if (shownAt(server, address, readable(server, object)) >= 0) return BUSY_KEY;
  }
  if (typeof given === 'string') return given;
  const { value, expiryMs } = given;
  if (expiryMs === undefined) {
    // Only the old value goes, as in Redis.
    if (!replaces) return RESTORED;
    const deleted = yield* modifyStep(within, address, { kind: 'delete', context: undefined });
    return deleted.failure ?? RESTORED;
  }
  const isWritten = yield* write(server, within, address, value, expiryMs, replaces);
  return typeof isWritten === 'object' ? isWritten : isWritten ? RESTORED : BUSY_KEY;
}

/** Returns whether it has written: not if something is there and `replaces` is false. */
function* write(
  server: Server,
  within: Keys,
  address: Address,
  value: RestoredValue,
  expiryMs: number,
  replaces: boolean,
): Steps<boolean | Failure> {
  if (value.type !== 'string') {
    const isWritten = yield* copyCollection(within, address, { ...value, expiryMs }, replaces, () => true);
    return isWritten ?? { code: 'Refused', reason: 'this node runs no commands on keys' };
  }
  const { text } = value;
  const hasSiblings = keepsSiblings(server, address);
  if (replaces && !hasSiblings) {
    const failure = yield* putStep(within, address, undefined, { tombstone: false, expiryMs, value: text });
    return failure ?? true;
  }
  // To replace every sibling the write has to read them first. Without a context it replaces what it has read.
  const context = hasSiblings && !replaces ? NOTHING_SEEN : undefined;
  const set: Change = {
    kind: 'set',
    condition: replaces ? 'always' : 'absent',
    keepExpiry: false,
    expiryMs,
    value: text,
    context,
    answersPrevious: false,
  };
  const { failure, applied } = yield* modifyStep(within, address, set);
  return failure ?? applied;
}

/** `DUMP`, `RESTORE`. */
export const dumpCommands: readonly CommandRow[] = [
  {
    name: 'dump',
    complexity:
      'O(1) to access the key and additional O(N*M) to serialize it, where N is the number of Redis objects composing the value and M their average size. For small string values the time complexity is thus O(1)+O(1*M) where M is small, so simply O(1).',
    summary:
      'Return the value of a key in the format of an RDB file, which Redis 7.0 restores; with VERSION also its expiry and siblings',
    arity: -2,
    ownArguments: [{ name: 'rdb-version', type: 'integer', token: 'VERSION', flags: ['optional'] }],
    run: dump,
  },
  {
    name: 'restore',
    complexity:
      'O(1) to create the new key and additional O(N*M) to reconstruct the serialized value, where N is the number of Redis objects composing the value and M their average size. For small string values the time complexity is thus O(1)+O(1*M) where M is small, so simply O(1). However for sorted set values the complexity is O(N*M*log(N)) because inserting values into sorted sets is O(log(N)).',
    summary: 'Create a key from what DUMP returned, here, in Redis up to 8.8 or in Valkey up to 9.1',
    ownArguments: [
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
    onKey: writeWhole,
    run: restore,
  },
  {
    name: 'restore-asking',
    isForSystem: true,
    summary: 'RESTORE, as MIGRATE of a node of a Redis Cluster sends it',
    run: restore,
  },
];
