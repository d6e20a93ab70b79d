/** `XREAD` and `XREADGROUP`: read new entries from several streams, optionally blocking. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import { namedFunction } from '../../datatypes/key-function.js';
import type { KeyFunction } from '../../datatypes/key-type.js';
import { STREAM, type Stream } from '../../datatypes/stream.js';
import { INVALID_ID, parseId } from '../../datatypes/stream-id.js';
import { checkKeys } from '../arguments/key-argument.js';
import { type Attempt, attemptOnce, isNotNext, type TurnAt } from '../attempt.js';
import { attemptOrWait, retainCall } from '../blocking.js';
import type { Call, CommandRow } from '../command.js';
import { CommandError, fail } from '../command-error.js';
import { bulkIn, callAll, type FunctionCall, functionOf, integerIn, readOptionsFor } from '../function-call.js';
import type { Steps } from '../program.js';
import { NULL_ARRAY } from '../reply.js';
import { writeFirst } from './entry-replies.js';
import { streamCommands } from './xadd-xrange-xtrim.js';
import { parseXread, streamPositions, type XreadArguments } from './xread-arguments.js';
import { CLAIM, claimOfGroup, readOfGroup } from './xreadgroup-delivery.js';

/** Default `COUNT` for a client that was blocked. */
const BLOCKED_COUNT_DEFAULT = 1_000;
const LAST = '$';
const LAST_ENTRY = '+';
const NEW = '>';
const ARRAY_REPLY = 42; // ASCII `*`
const NO_ENTRIES = Buffer.from('*0\r\n');
const INTEGER = 58; // ASCII `:`
const MEANINGLESS_LAST =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.';
const ONLY_OF_GROUPS =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.';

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
const XREVRANGE = functionOf(streamCommands, 'xrevrange');
const XREADGROUP = namedFunction('xreadgroup', readOfGroup);
const XREADGROUP_CLAIM = namedFunction(CLAIM, claimOfGroup);

/** The internal calls that read one stream. */
interface StreamQuery {
  /** Validates the key's type and the group. For `XREAD` it also returns the last id. */
  readonly check: FunctionCall;
  /** Undefined if the id is invalid, or is a `$` that is not yet resolved. */
  readonly read: ((count: number, isWaiting: boolean) => FunctionCall) | undefined;
  readonly error: string;
}

function queryFor({ ids, group, isNoAck, claimMs }: XreadArguments, index: number): StreamQuery {
  const text = ids[index].toString('latin1');
  const id = text === NEW && group !== undefined ? NEW : parseId(ids[index]);
  if (group === undefined && text === LAST_ENTRY) {
    return { check: [XREAD, LAST, ''], read: () => [XREVRANGE, '+', '-', 'COUNT', '1'], error: INVALID_ID };
  }
  if (group === undefined) {
    return {
      check: [XREAD, LAST, ''],
      read: id === undefined ? undefined : (count) => [XREAD, id, String(count)],
      error: text === NEW ? ONLY_OF_GROUPS : INVALID_ID,
    };
  }
  const { name, consumer } = group;
  const read = (count: number, isWaiting: boolean): FunctionCall => {
    const words = [name, consumer, id ?? '', String(count), isNoAck ? 'noack' : '', isWaiting ? 'waiting' : ''];
    // `CLAIM` does not apply when reading the consumer's own pending entries, nor, in Redis, to any later stream.
    const claims = claimMs !== undefined && ids.slice(0, index + 1).every((each) => each.toString('latin1') === NEW);
    return claims ? [XREADGROUP_CLAIM, ...words, String(claimMs)] : [XREADGROUP, ...words];
  };
  return {
    check: [XREADGROUP, name, consumer, '', '', '', ''],
    read: id === undefined ? undefined : read,
    error: text === LAST || text === LAST_ENTRY ? MEANINGLESS_LAST.replaceAll(LAST, text) : INVALID_ID,
  };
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
function readAttempt(call: Call, reading: XreadArguments): (changed?: ReadonlySet<string>) => Attempt {
  const { server, job, slot } = call;
  const { keys, ids, group, count, isNoAck } = reading;
  const queries = keys.map((_key, index) => queryFor(reading, index));
  const isLast = ids.map((id) => group === undefined && id.toString('latin1') === LAST);
  const { resp } = slot.out;
  const only = readOptionsFor(slot);
  let isChecked = queries.length === 1 && queries[0]?.read !== undefined;
  /** Time until a pending entry becomes claimable, or infinity if unknown. */
  let claimableInMs = Number.POSITIVE_INFINITY;

  /** Checks the streams and the ids, and resolves `$`. */
  function* check(within: Keys, all: readonly NamedStream[]): Steps<void> {
    const calls = all.map(({ address }, index) => [address, queries[index].check] as const);
    for (const [index, last] of (yield* callAll(within, calls, 2, only)).entries()) {
      const query = queries[index];
      if (last instanceof CommandError) throw last;
      const id = isLast[index] ? binaryText(bulkIn(last)) : undefined;
      if (id !== undefined) queries[index] = { ...query, read: (limit) => [XREAD, id, String(limit)] };
      else if (query.read === undefined) fail(query.error);
    }
    isChecked = true;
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
    const limit = count || (isWaiting ? BLOCKED_COUNT_DEFAULT : 0);
    const callOf = ({ read, error }: StreamQuery): FunctionCall => read?.(limit, isWaiting) ?? fail(error);
    const calls = some.map(({ address, index }) => [address, callOf(queries[index]), turnAt?.(address)] as const);
    const replies: (Buffer | CommandError)[] = [];
    for (let asked = [...some.keys()]; asked.length > 0; ) {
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

  return (changed) => {
    const isAll = changed === undefined || !isChecked;
    const streams = keys.flatMap((key, index): NamedStream[] =>
      isAll || changed.has(key.toString('latin1')) ? [{ index, key, address: job.addressOf(key) }] : [],
    );
    function* run(within: Keys, isWaiting: boolean, turnAt?: TurnAt): Steps<Buffer | undefined> {
      // Streams that are read from `$` have no newer entries when they are checked.
      const some = isChecked ? streams : streams.filter(({ index }) => !isLast[index]);
      if (!isChecked) yield* check(within, streams);
      return replyOf(some, yield* readStreams(within, some, isWaiting, turnAt), isWaiting);
    }
    const addresses = streams.map(({ address }) => address);
    const areStrict = addresses.length > 0 && addresses.every((address) => server.node.strict.covers(address));
    return { addresses, run, skipsTransaction: !isNoAck && !areStrict, retryAfterMs: () => claimableInMs };
  };
}

function reading(name: 'xread' | 'xreadgroup'): CommandRow['run'] {
  return (given) => {
    const call = retainCall(given);
    const { connection, job, args } = call;
    const options = parseXread(args, name === 'xreadgroup');
    checkKeys(call, args.length - 2 * options.keys.length);
    const attempt = readAttempt(call, options);
    const { timeoutMs } = options;
    if (timeoutMs === undefined) {
      const begin = (): void => attemptOnce(call, attempt(), NULL_ARRAY);
      const isSingleRead = options.keys.length === 1 && options.ids[0]?.toString('latin1') !== LAST;
      // A multi-step read holds the client's later requests, so that it cannot see their writes.
      if (isSingleRead || job.holdsLocks) begin();
      else connection.requests.runExclusive(call.slot, begin);
    } else {
      const group = options.group?.name.toString('latin1');
      attemptOrWait(call, { type: 'stream', group, timeoutMs, attempt, emptyReply: NULL_ARRAY });
    }
  };
}

const KEYS = { first: 0, last: -1, step: 1, limit: 2, find: streamPositions } as const;

export const readingCommands: readonly CommandRow[] = [
  {
    name: 'xread',
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 1 } },
    complexity: 'O(log(N)+M) per stream, to return M of N entries',
    summary: 'Get the entries after given ids from several streams, optionally blocking',
    onKey: readAfter,
    run: reading('xread'),
  },
  {
    name: 'xreadgroup',
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 4 } },
    complexity: 'That of XREAD, plus a write per entry that becomes pending',
    summary: 'Read entries as a consumer of a group, optionally blocking',
    onKey: readOfGroup,
    run: reading('xreadgroup'),
  },
];
