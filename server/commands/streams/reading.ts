/** `XREAD` and `XREADGROUP`: what is new in several streams, at once or when there is something. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import type { KeyFunction } from '../../collections/key-type.js';
import { STREAM, type Stream } from '../../collections/stream.js';
import { INVALID_ID, parseId } from '../../collections/stream-id.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import { refusesKeys } from '../arguments/key-argument.js';
import { type Attempt, type Attempted, attemptOnce } from '../attempt.js';
import { attemptOrWait, keptCall } from '../blocking.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { type FunctionOfKey, functionSteps, readingFor } from '../on-key.js';
import { beginAlone, type Steps } from '../steps.js';
import { writeFirst } from './entry-replies.js';
import { CLAIM, GONE, readOfGroup } from './group-reading.js';
import { type Reading, readReading, streamPositions } from './read-arguments.js';

/** Whoever has waited gets no more at once, unless it says how many it wants. */
const WAITED_COUNT = 1_000;
const LAST = '$';
const NEW = '>';
const NOTHING: readonly string[] = ['$-1\r\n', '_\r\n'];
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

type Words = readonly (Buffer | string)[];

/** How one of the streams is asked. */
interface StreamQuestion {
  /** Also says whether the key is what it should be. */
  readonly look: Words;
  /** Undefined: the id is wrong. */
  readonly read: ((count: number, isWaiting: boolean) => Words) | undefined;
  readonly error: string;
}

function askingFor({ ids, keys, group, isNoAck, claimMs }: Reading, index: number): StreamQuestion {
  const [key, given] = [keys[index] as Buffer, ids[index] as Buffer];
  const text = given.toString('latin1');
  const id = text === NEW && group !== undefined ? NEW : parseId(given);
  if (group === undefined) {
    const error = text === NEW ? ONLY_OF_GROUPS : INVALID_ID;
    return {
      look: ['xread', key, LAST, ''],
      read: id === undefined ? undefined : (count) => ['xread', key, id, String(count)],
      error,
    };
  }
  const named: Words = ['xreadgroup', key, group.name, group.consumer];
  const options = isNoAck ? 'noack' : '';
  // It says nothing about what the consumer has already.
  const claims = id === NEW && claimMs !== undefined;
  const reads: Words = claims ? [CLAIM, ...named.slice(1)] : named;
  return {
    look: [...named, '', '', '', ''],
    read:
      id === undefined
        ? undefined
        : (count, isWaiting) => [
            ...[...reads, id, String(count), options, isWaiting ? 'waiting' : ''],
            ...(claims ? [String(claimMs)] : []),
          ],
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

  /** Returns what is wrong with a stream or an id. */
  function* look(within: Keys, all: readonly NamedStream[]): Steps<Attempted> {
    const asks = all.map(({ address }, index): FunctionOfKey => [address, askings[index]?.look ?? []]);
    for (const [index, last] of (yield* functionSteps(within, asks, 2, only)).entries()) {
      const asking = askings[index] as StreamQuestion;
      if (!Buffer.isBuffer(last)) return last;
      if (isLast[index]) {
        const id = last.subarray(last.indexOf('\n') + 1, -2);
        askings[index] = { ...asking, read: (most) => ['xread', keys[index] as Buffer, id, String(most)] };
      } else if (asking.read === undefined) {
        return { error: asking.error };
      }
    }
    hasLooked = true;
    return undefined;
  }

  function* read(within: Keys, some: readonly NamedStream[], isWaiting: boolean): Steps<Attempted> {
    const most = count || (isWaiting ? WAITED_COUNT : 0);
    const asks = some.map(
      ({ address, index }): FunctionOfKey => [address, askings[index]?.read?.(most, isWaiting) ?? []],
    );
    const parts: Buffer[] = [];
    let failed: Attempted;
    againMs = Number.POSITIVE_INFINITY;
    for (const [at, found] of (yield* functionSteps(within, asks, resp, only)).entries()) {
      if (!Buffer.isBuffer(found)) {
        const isOther = isWaiting && 'error' in found && found.error === WRONG_TYPE;
        if (!isOther) failed ??= found;
        else if (group !== undefined) failed ??= { error: GONE };
      } else if (found[0] === INTEGER) {
        againMs = Math.min(againMs, Number(found.toString('latin1', 1)));
      } else if (found.length > 5 || !NOTHING.includes(found.toString('latin1'))) {
        const { key } = some[at] as NamedStream;
        if (resp === 2) parts.push(Buffer.from('*2\r\n'));
        parts.push(Buffer.from(`$${key.length}\r\n`), key, Buffer.from('\r\n'), found);
      }
    }
    // With an error of one stream, what others have given would be lost.
    if (parts.length === 0) return failed;
    return Buffer.concat([Buffer.from(resp === 2 ? `*${parts.length / 5}\r\n` : `%${parts.length / 4}\r\n`), ...parts]);
  }

  return (changed) => {
    const isAll = changed === undefined || !hasLooked;
    const asked = keys.flatMap((key, index): NamedStream[] =>
      isAll || changed.has(key.toString('latin1')) ? [{ index, key, address: connection.addressOf(key) }] : [],
    );
    function* steps(within: Keys, isWaiting: boolean): Steps<Attempted> {
      if (hasLooked) return yield* read(within, asked, isWaiting);
      const wrong = yield* look(within, asked);
      // Nothing is behind the last entry.
      const behind = asked.filter(({ index }) => !isLast[index]);
      return wrong ?? (yield* read(within, behind, isWaiting));
    }
    const addresses = asked.map(({ address }) => address);
    const areStrict = addresses.length > 0 && addresses.every((address) => server.node.strict.covers(address));
    return { addresses, steps, isApart: !isNoAck && !areStrict, againMs: () => againMs };
  };
}

function answerNothing(out: ReplyBuffer): void {
  out.nullArray();
}

function reading(name: 'xread' | 'xreadgroup'): CommandRow['run'] {
  return (given) => {
    const call = keptCall(given);
    const { server, slot, connection, args } = call;
    const isScript = !connection.asksCluster && connection.executing === 0;
    const wish = readReading(args, name === 'xreadgroup', isScript);
    if (typeof wish === 'string') return refuse(server, slot, wish);
    if (refusesKeys(call, args.length - 2 * wish.keys.length)) return;
    const attempt = readingStreams(call, wish);
    const { timeoutMs } = wish;
    if (timeoutMs === undefined) {
      const begin = (): void => attemptOnce(call, attempt(), answerNothing);
      const isOneStep = wish.keys.length === 1 && wish.ids[0]?.toString('latin1') !== LAST;
      // What the client writes behind it must not be seen.
      if (isOneStep || !connection.asksCluster) begin();
      else beginAlone(call, begin);
    } else {
      const group = wish.group?.name.toString('latin1');
      attemptOrWait(call, { type: 'stream', group, timeoutMs, attempt, answerNothing });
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
