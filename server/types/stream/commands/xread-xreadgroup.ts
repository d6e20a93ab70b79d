/** `XREAD` and `XREADGROUP`: read new entries from several streams, optionally blocking. */

import { binaryText } from '../../../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../../../cluster/executor/keys.js';
import type { Address } from '../../../../cluster/ring/address.js';
import { SET_KEYS_MIN } from '../../../../cluster/services/blocking/limits.js';
import { WRONG_TYPE } from '../../../../cluster/updates/update-kind.js';
import { checkKeys } from '../../../commands/arguments/key-argument.js';
import { keyword } from '../../../commands/arguments/words.js';
import {
  type Attempt,
  type AttemptResult,
  attemptInTransaction,
  attemptOnce,
  replyOf as attemptReplyOf,
  isNotNext,
  type TurnAt,
} from '../../../commands/blocking/attempt.js';
import { addressesOf, attemptOrWait } from '../../../commands/blocking/blocking.js';
import type { AttemptSpec } from '../../../commands/blocking/blocking-attempts.js';
import { type Call, type CommandRow, finish } from '../../../commands/command.js';
import { CommandError } from '../../../commands/command-error.js';
import {
  bulkIn,
  callAll,
  type FunctionCall,
  functionOf,
  integerIn,
  readAll,
  readOptionsFor,
} from '../../../commands/function-call.js';
import type { Steps } from '../../../commands/program.js';
import { NULL_ARRAY } from '../../../commands/reply.js';
import { retainCall } from '../../../commands/retain-call.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { STREAM, type Stream } from '../stream.js';
import { writeFirst } from './entry-replies.js';
import { LAST, LAST_ENTRY, StreamPositions } from './stream-positions.js';
import { SUMMARY, summarize } from './stream-summary.js';
import { StreamSurvey } from './stream-survey.js';
import { entryCommands } from './xadd-xrange-xtrim.js';
import { parseXread, streamPositions, type XreadArguments } from './xread-arguments.js';
import { CLAIM, claimOfGroup, readOfGroup } from './xreadgroup-delivery.js';

/** Default `COUNT` for a client that was blocked. */
const BLOCKED_COUNT_DEFAULT = 1_000;
const ARRAY_REPLY = 42; // ASCII `*`
const NO_ENTRIES = Buffer.from('*0\r\n');
const INTEGER = 58; // ASCII `:`

/** The internal call `xread key id count`. Returns the entries after a 16-byte id, or the stream's last id for `$`. */
const readAfter: KeyFunction<Stream> = {
  type: STREAM,
  run(stream, { args: [, , id, count], out }) {
    const after = id.toString('latin1');
    if (after === LAST) return void out.bulk(Buffer.from(stream.lastId, 'latin1'));
    return writeFirst(out, stream.between(after), Number(count.toString('latin1')) || Infinity, () => out.nullBulk());
  },
};

const XREAD = namedFunction('xread', readAfter);
const XREVRANGE = functionOf(entryCommands, 'xrevrange');
const XREADGROUP = namedFunction('xreadgroup', readOfGroup);
const XREADGROUP_CLAIM = namedFunction(CLAIM, claimOfGroup);

/** The internal call that validates a stream's type and the group. For `XREAD` it also returns the last id. */
function checkOf({ group }: XreadArguments): FunctionCall {
  return group === undefined ? [XREAD, LAST, ''] : [XREADGROUP, group.name, group.consumer, '', '', '', ''];
}

/** The internal call that reads the stream at `index`. */
function readOf(
  { group, count, isNoAck, claimMs }: XreadArguments,
  positions: StreamPositions,
  index: number,
  isWaiting: boolean,
): FunctionCall {
  const id = positions.at(index);
  const limit = String(count || (isWaiting ? BLOCKED_COUNT_DEFAULT : 0));
  if (group === undefined) return id === LAST_ENTRY ? [XREVRANGE, '+', '-', 'COUNT', '1'] : [XREAD, id, limit];
  const words = [group.name, group.consumer, id, limit, isNoAck ? 'noack' : '', isWaiting ? 'waiting' : ''];
  return positions.claims(index) ? [XREADGROUP_CLAIM, ...words, String(claimMs)] : [XREADGROUP, ...words];
}

interface NamedStream {
  readonly index: number;
  readonly key: Buffer;
  readonly address: Address;
}

/**
 * Streams are read independently. That is safe for groups, because entries stay pending if the reply is lost. `NOACK`
 * reads and strict keys use a transaction instead.
 */
function readAttempt(
  call: Call,
  reading: XreadArguments,
  positions: StreamPositions,
  due?: ReadonlySet<string>,
): Attempt {
  const { server, slot } = call;
  const { keys, group, isNoAck } = reading;
  const { resp } = slot.out;
  const only = readOptionsFor(slot);
  const all = addressesOf(call, keys);
  const addresses = due === undefined ? all : all.filter(({ key }) => due.has(key));
  /** Time until a pending entry becomes claimable, or infinity if unknown. */
  let claimableInMs = Number.POSITIVE_INFINITY;

  /** Checks the streams and the ids, and resolves `$`. */
  function* check(within: Keys): Steps<void> {
    const calls = all.map((address) => [address, checkOf(reading)] as const);
    for (const [index, last] of (yield* callAll(within, calls, 2, only)).entries()) {
      if (last instanceof CommandError) throw last;
      positions.check(index, group === undefined ? binaryText(bulkIn(last)) : '');
    }
    positions.isChecked = true;
  }

  /**
   * A slow read of one stream may find an entry that was added after another stream was found empty, and after that one
   * got an entry too. Redis would have served a blocked client with the earlier entry, so it reads the empty streams
   * again.
   */
  function* readStreams(
    within: Keys,
    some: readonly NamedStream[],
    isWaiting: boolean,
    turnAt?: TurnAt,
  ): Steps<(Buffer | CommandError)[]> {
    const calls = some.map(
      ({ address, index }) => [address, readOf(reading, positions, index, isWaiting), turnAt?.(address)] as const,
    );
    if (due !== undefined && group === undefined && !isWaiting)
      return yield* readAll(server, within, calls, resp, (at) => server.node.keyVersions.hasFreshReads(calls[at][0]));
    const replies: (Buffer | CommandError)[] = [];
    for (let asked = [...some.keys()]; asked.length > 0;) {
      const found = yield* callAll(
        within,
        asked.map((at) => calls[at]),
        resp,
        only,
      );
      for (const [position, at] of asked.entries()) replies[at] = found[position];
      asked = isWaiting && found.some(hasEntries) ? asked.filter((at) => !hasEntries(replies[at])) : [];
    }
    return replies;
  }

  function hasEntries(reply: Buffer | CommandError): boolean {
    return Buffer.isBuffer(reply) && reply[0] === ARRAY_REPLY && (group !== undefined || !reply.equals(NO_ENTRIES));
  }

  function replyOf(
    some: readonly NamedStream[],
    replies: readonly (Buffer | CommandError)[],
    isWaiting: boolean,
  ): Buffer | undefined {
    const parts: Buffer[] = [];
    let failed: CommandError | undefined;
    claimableInMs = Number.POSITIVE_INFINITY;
    for (const [at, found] of replies.entries()) {
      if (found instanceof CommandError) {
        if (!isWaiting || found.text !== WRONG_TYPE || group !== undefined) failed ??= found;
        // The read has not looked for entries to claim either.
        if (isNotNext(found) && reading.claimMs !== undefined) claimableInMs = 0;
      } else if (found[0] === INTEGER) {
        claimableInMs = Math.min(claimableInMs, integerIn(found));
      } else if (hasEntries(found)) {
        const { key } = some[at] as NamedStream;
        if (resp === 2) parts.push(Buffer.from('*2\r\n'));
        parts.push(Buffer.from(`$${key.length}\r\n`), key, Buffer.from('\r\n'), found);
      }
    }
    // Report an error only if no stream returned entries, which would otherwise be lost.
    if (parts.length === 0 && failed !== undefined) throw failed;
    if (parts.length === 0) return undefined;
    return Buffer.concat([Buffer.from(resp === 2 ? `*${parts.length / 5}\r\n` : `%${parts.length / 4}\r\n`), ...parts]);
  }

  function* run(within: Keys, isWaiting: boolean, turnAt?: TurnAt): Steps<Buffer | undefined> {
    const some: NamedStream[] = [];
    all.forEach((address, index) => {
      // Streams that are read from `$` have no newer entries when they are checked.
      const isRead = due?.has(address.key) ?? (positions.isChecked || !positions.isFromLast(index));
      if (isRead) some.push({ index, key: keys[index], address });
    });
    if (!positions.isChecked) yield* check(within);
    return replyOf(some, yield* readStreams(within, some, isWaiting, turnAt), isWaiting);
  }

  const areStrict = addresses.every((address) => server.node.strict.covers(address));
  return { addresses, run, skipsTransaction: !isNoAck && !areStrict, retryAfterMs: () => claimableInMs };
}

/** A few streams are simply read, and so are those that a transaction locks. */
function surveyFor(call: Call, reading: XreadArguments, positions: StreamPositions): StreamSurvey | undefined {
  const { keyVersions, strict } = call.server.node;
  if (reading.keys.length < SET_KEYS_MIN || call.job.isNested || call.job.holdsLocks || !keyVersions.isSupported)
    return undefined;
  const addresses = (): readonly Address[] => addressesOf(call, reading.keys);
  if (strict.isOn && addresses().some((address) => strict.covers(address))) return undefined;
  return new StreamSurvey(call, reading, positions, addresses);
}

async function readSurveyed(call: Call, survey: StreamSurvey, attempt: AttemptSpec['attempt']): Promise<void> {
  const due = await survey.select(false);
  const done = (result: AttemptResult): void =>
    finish(call, result === undefined ? NULL_ARRAY : attemptReplyOf(result));
  if (due instanceof CommandError) done(due);
  else if (due.size === 0) done(undefined);
  else attemptInTransaction(call.job.keys, attempt(due), { isWaiting: false, isWanted: () => true }, done);
}

function reading(name: 'xread' | 'xreadgroup'): CommandRow['run'] {
  return (given) => {
    const call = retainCall(given);
    const { connection, job, args } = call;
    const options = parseXread(args, name === 'xreadgroup');
    checkKeys(call, args.length - 2 * options.keys.length);
    const positions = new StreamPositions(options);
    const attempt: AttemptSpec['attempt'] = (due) => readAttempt(call, options, positions, due);
    const survey = surveyFor(call, options, positions);
    const { timeoutMs } = options;
    if (timeoutMs === undefined) {
      const begin = (): void =>
        survey === undefined ? attemptOnce(call, attempt(), NULL_ARRAY) : void readSurveyed(call, survey, attempt);
      const isSingleRead = options.keys.length === 1 && options.ids[0]?.toString('latin1') !== LAST;
      // A multi-step read holds the client's later requests, so that it cannot see their writes.
      if (isSingleRead || job.holdsLocks) begin();
      else connection.requests.runExclusive(call.slot, begin);
    } else {
      const group = options.group?.name.toString('latin1');
      attemptOrWait(call, { type: 'stream', group, timeoutMs, attempt, survey, emptyReply: NULL_ARRAY });
    }
  };
}

function isPromptRead(args: readonly Buffer[]): boolean {
  const [position, ...more] = streamPositions(args);
  if (position === undefined || more.length > 0 || args[position + 1].toString('latin1') === LAST) return false;
  return !args.slice(1, position).some((argument) => keyword(argument) === 'BLOCK');
}

const KEYS = { first: 0, last: -1, step: 1, limit: 2, find: streamPositions } as const;

export const readingCommands: readonly CommandRow[] = [
  {
    name: 'xread',
    innerFunctions: { [SUMMARY]: summarize },
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 1 } },
    complexity: 'O(log(N)+M) per stream, to return M of N entries',
    summary: 'Get the entries after given ids from several streams, optionally blocking',
    onKey: readAfter,
    isSimple: isPromptRead,
    run: reading('xread'),
  },
  {
    name: 'xreadgroup',
    innerFunctions: { [CLAIM]: claimOfGroup },
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 4 } },
    complexity: 'That of XREAD, plus a write per entry that becomes pending',
    summary: 'Read entries as a consumer of a group, optionally blocking',
    onKey: readOfGroup,
    isSimple: isPromptRead,
    run: reading('xreadgroup'),
  },
];
