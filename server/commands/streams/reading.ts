/** `XREAD` and `XREADGROUP`: what is new in several streams, at once or when there is something. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import { namedFunction } from '../../datatypes/key-function.js';
import type { KeyFunction } from '../../datatypes/key-type.js';
import { STREAM, type Stream } from '../../datatypes/stream.js';
import { INVALID_ID, parseId } from '../../datatypes/stream-id.js';
import { checkKeys } from '../arguments/key-argument.js';
import { type Attempt, attemptOnce } from '../attempt.js';
import { beginAlone } from '../behind-others.js';
import { attemptOrWait, keptCall } from '../blocking.js';
import type { Call, CommandRow } from '../command.js';
import { CommandError, fail } from '../command-error.js';
import { bulkIn, callAll, type FunctionCall, integerIn, readingFor } from '../function-call.js';
import type { Steps } from '../program.js';
import { NULL_ARRAY } from '../reply.js';
import { writeFirst } from './entry-replies.js';
import { CLAIM, claimOfGroup, GONE, readOfGroup } from './group-reading.js';
import { type Reading, readReading, streamPositions } from './read-arguments.js';

/** Whoever has waited gets no more at once, unless it says how many it wants. */
const WAITED_COUNT = 1_000;
const LAST = '$';
const NEW = '>';
const ARRAY_REPLY = 42; // *
const INTEGER = 58; // :
const MEANINGLESS_LAST =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.';
const ONLY_OF_GROUPS =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.';

/** `xread key id count`: the entries behind an id, which has its 16 bytes; with `$` the last id. */
const readBehind: KeyFunction<Stream> = {
  type: STREAM,
  run(stream, { args: [, , id, count], out }) {
    const behind = id.toString('latin1');
    const rank = behind === LAST ? 0 : stream.countUpTo(behind);
    if (behind === LAST) out.bulk(Buffer.from(stream.lastId, 'latin1'));
    else if (rank >= stream.length) out.nullBulk();
    else
      return writeFirst(
        out,
        stream.from(rank),
        Math.min(Number(count.toString('latin1')) || Infinity, stream.length - rank),
      );
    return undefined;
  },
};

const XREAD = namedFunction('xread', readBehind);
const XREADGROUP = namedFunction('xreadgroup', readOfGroup);
const XREADGROUP_CLAIM = namedFunction(CLAIM, claimOfGroup);

/** How one of the streams is asked. */
interface StreamQuestion {
  /** Also says whether the key is what it should be. */
  readonly look: FunctionCall;
  /** Undefined: the id is wrong. */
  readonly read: ((count: number, isWaiting: boolean) => FunctionCall) | undefined;
  readonly error: string;
}

function askingFor({ ids, group, isNoAck, claimMs }: Reading, index: number): StreamQuestion {
  const text = ids[index].toString('latin1');
  const id = text === NEW && group !== undefined ? NEW : parseId(ids[index]);
  if (group === undefined) {
    return {
      look: [XREAD, LAST, ''],
      read: id === undefined ? undefined : (count) => [XREAD, id, String(count)],
      error: text === NEW ? ONLY_OF_GROUPS : INVALID_ID,
    };
  }
  const { name, consumer } = group;
  const read = (count: number, isWaiting: boolean): FunctionCall => {
    const words = [name, consumer, id ?? '', String(count), isNoAck ? 'noack' : '', isWaiting ? 'waiting' : ''];
    // `CLAIM` does not apply to what the consumer has already.
    return id === NEW && claimMs !== undefined ? [XREADGROUP_CLAIM, ...words, String(claimMs)] : [XREADGROUP, ...words];
  };
  return {
    look: [XREADGROUP, name, consumer, '', '', '', ''],
    read: id === undefined ? undefined : read,
    error: text === LAST ? MEANINGLESS_LAST : INVALID_ID,
  };
}

interface NamedStream {
  readonly index: number;
  readonly key: Buffer;
  readonly address: Address;
}

/** Each stream is asked by itself. What a group has got is not lost if its client does not hear of it, unless nobody has to acknowledge it. */
function readingStreams(call: Call, reading: Reading): (changed?: ReadonlySet<string>) => Attempt {
  const { server, connection, slot } = call;
  const { keys, ids, group, count, isNoAck } = reading;
  const askings = keys.map((_key, index) => askingFor(reading, index));
  const isLast = ids.map((id) => group === undefined && id.toString('latin1') === LAST);
  const { resp } = slot.out;
  const only = readingFor(slot);
  let hasLooked = askings.length === 1 && askings[0]?.read !== undefined;
  /** After how many ms something can be claimed; infinite: that can't be told. */
  let againMs = Number.POSITIVE_INFINITY;

  /** Checks the streams and the ids, and resolves `$`. */
  function* look(within: Keys, all: readonly NamedStream[]): Steps<void> {
    const calls = all.map(({ address }, index) => [address, askings[index].look] as const);
    for (const [index, last] of (yield* callAll(within, calls, 2, only)).entries()) {
      const asking = askings[index];
      if (last instanceof CommandError) throw last;
      const id = isLast[index] ? binaryText(bulkIn(last)) : undefined;
      if (id !== undefined) askings[index] = { ...asking, read: (most) => [XREAD, id, String(most)] };
      else if (asking.read === undefined) fail(asking.error);
    }
    hasLooked = true;
  }

  function* read(within: Keys, some: readonly NamedStream[], isWaiting: boolean): Steps<Buffer | undefined> {
    const most = count || (isWaiting ? WAITED_COUNT : 0);
    const callOf = ({ read, error }: StreamQuestion): FunctionCall => read?.(most, isWaiting) ?? fail(error);
    const calls = some.map(({ address, index }) => [address, callOf(askings[index])] as const);
    const parts: Buffer[] = [];
    let failed: CommandError | undefined;
    againMs = Number.POSITIVE_INFINITY;
    for (const [at, found] of (yield* callAll(within, calls, resp, only)).entries()) {
      if (found instanceof CommandError) {
        if (!isWaiting || found.text !== WRONG_TYPE) failed ??= found;
        else if (group !== undefined) failed ??= new CommandError(GONE);
      } else if (found[0] === INTEGER) {
        againMs = Math.min(againMs, integerIn(found));
      } else if (found[0] === ARRAY_REPLY) {
        const { key } = some[at] as NamedStream;
        if (resp === 2) parts.push(Buffer.from('*2\r\n'));
        parts.push(Buffer.from(`$${key.length}\r\n`), key, Buffer.from('\r\n'), found);
      }
    }
    // With an error of one stream, what others have given would be lost.
    if (parts.length === 0 && failed !== undefined) throw failed;
    if (parts.length === 0) return undefined;
    return Buffer.concat([Buffer.from(resp === 2 ? `*${parts.length / 5}\r\n` : `%${parts.length / 4}\r\n`), ...parts]);
  }

  return (changed) => {
    const isAll = changed === undefined || !hasLooked;
    const asked = keys.flatMap((key, index): NamedStream[] =>
      isAll || changed.has(key.toString('latin1')) ? [{ index, key, address: connection.addressOf(key) }] : [],
    );
    function* run(within: Keys, isWaiting: boolean): Steps<Buffer | undefined> {
      if (hasLooked) return yield* read(within, asked, isWaiting);
      yield* look(within, asked);
      // Nothing is behind the last entry.
      const behind = asked.filter(({ index }) => !isLast[index]);
      return yield* read(within, behind, isWaiting);
    }
    const addresses = asked.map(({ address }) => address);
    const areStrict = addresses.length > 0 && addresses.every((address) => server.node.strict.covers(address));
    return { addresses, run, isApart: !isNoAck && !areStrict, againMs: () => againMs };
  };
}

function reading(name: 'xread' | 'xreadgroup'): CommandRow['run'] {
  return (given) => {
    const call = keptCall(given);
    const { connection, args } = call;
    const isScript = !connection.asksCluster && connection.executing === 0;
    const wish = readReading(args, name === 'xreadgroup', isScript);
    checkKeys(call, args.length - 2 * wish.keys.length);
    const attempt = readingStreams(call, wish);
    const { timeoutMs } = wish;
    if (timeoutMs === undefined) {
      const begin = (): void => attemptOnce(call, attempt(), NULL_ARRAY);
      const isOneStep = wish.keys.length === 1 && wish.ids[0]?.toString('latin1') !== LAST;
      // What the client writes behind it must not be seen.
      if (isOneStep || !connection.asksCluster) begin();
      else beginAlone(call, begin);
    } else {
      const group = wish.group?.name.toString('latin1');
      attemptOrWait(call, { type: 'stream', group, timeoutMs, attempt, emptyReply: NULL_ARRAY });
    }
  };
}

const KEYS = { first: 0, last: -1, step: 1, limit: 2, find: streamPositions } as const;

export const readingCommands: readonly CommandRow[] = [
  {
    name: 'xread',
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 1 } },
    complexity:
      'For each stream mentioned: O(N) with N being the number of elements being returned, it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option is used, XADD will pay O(M) time in order to serve the M clients blocked on the stream getting new data.',
    summary: 'Get the entries of several streams that are behind an id. Can wait until there are some',
    onKey: readBehind,
    run: reading('xread'),
  },
  {
    name: 'xreadgroup',
    keys: { ...KEYS, flags: ['RO', 'access'], option: { word: 'STREAMS', from: 4 } },
    complexity:
      'For each stream mentioned: O(M) with M being the number of elements returned. If M is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in order to serve the N clients blocked on the stream getting new data.',
    summary: 'Get entries that no other consumer of a group has got. Can wait until there are some',
    onKey: readOfGroup,
    run: reading('xreadgroup'),
  },
];
