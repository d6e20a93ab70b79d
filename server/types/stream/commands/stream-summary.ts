/** What `XREAD` and `XREADGROUP` must know of a stream to tell whether reading it would have any effect. */

import { valuesIn } from '../../../commands/function-call.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { LOWEST_ID } from '../id.js';
import { entryId } from '../parts.js';
import { STREAM, type Stream } from '../stream.js';
import { firstOf } from './entry-replies.js';
import { noGroupError } from './xreadgroup-delivery.js';

export interface StreamSummary {
  /** The id that `$` stands for. */
  readonly lastId: string;
  /** The highest id of an entry that still exists, or `LOWEST_ID`. */
  readonly topId: string;
  readonly exists: boolean;
  /** These describe the group and its consumer. `seenMs` is 0 for an unknown consumer. */
  readonly hasUnread: boolean;
  readonly hasPending: boolean;
  readonly seenMs: number;
}

export const NO_STREAM: StreamSummary = {
  lastId: LOWEST_ID,
  topId: LOWEST_ID,
  exists: false,
  hasUnread: false,
  hasPending: false,
  seenMs: 0,
};

/** The name under which `summarize` is registered. */
export const SUMMARY = 'xread summary';

/** The internal call `xread summary key [group consumer]`, since protocol 17. It replies with the fields in order. */
export const summarize: KeyFunction<Stream> = {
  type: STREAM,
  *run(stream, { args, out }) {
    const [key, name, consumer] = args.slice(1).map((word): string | undefined => word.toString('latin1'));
    const group = name === undefined ? undefined : stream.group(name);
    if (name !== undefined && group === undefined) return noGroupError(key, name);
    if (group !== undefined && group.late === undefined) yield* stream.findLate(group);
    const [top] = stream.length === 0 ? [] : firstOf(stream.from(stream.length - 1), 1);
    const ids = [stream.lastId, top === undefined ? LOWEST_ID : entryId(top)];
    const numbers = [
      Number(stream.size > 0),
      group === undefined ? 0 : firstOf(stream.unreadBy(group), 1).length,
      group?.pending.size ?? 0,
      group?.consumer(consumer ?? '')?.seenMs ?? 0,
    ];
    out.array(ids.length + numbers.length);
    for (const id of ids) out.bulk(Buffer.from(id, 'latin1'));
    for (const number of numbers) out.integer(number);
    return undefined;
  },
};

export function summaryIn(reply: Buffer): StreamSummary {
  const [lastId, topId, exists, unread, pending, seenMs] = valuesIn(reply);
  return {
    lastId,
    topId,
    exists: exists !== '0',
    hasUnread: unread !== '0',
    hasPending: pending !== '0',
    seenMs: Number(seenMs),
  };
}
