/** Writes the reply of `FT.SEARCH` in RediSearch's forms, with pauses if it is large. */

import { endOfTick } from '../../../cluster/ports/timers.js';
import type { Call } from '../../commands/command.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { Row, SearchResult } from '../coordination/page.js';
import { REPLY_BYTES_PER_TICK, REPLY_VALUE_BYTES_MIN } from '../limits.js';
import type { Returned, SearchRequest } from '../query/request.js';

const DISTANCE_DIGITS = 12;

type Pair = readonly [name: string, value: Buffer];
/** Yields the size of each value that it has computed or written. */
type Writing<T = void> = Generator<number, T, void>;

/** A reply that outgrows `client-output-buffer-limit` is not continued, and its connection is closed. */
export async function respondWithResult(
  { server, connection, slot }: Call,
  request: SearchRequest,
  result: SearchResult,
): Promise<void> {
  const { out } = slot;
  let bytes = 0;
  for (const size of writeResult(out, request, result)) {
    if (out.isOverfull || connection.discardsReplies) break;
    bytes += Math.max(size, REPLY_VALUE_BYTES_MIN);
    if (bytes < REPLY_BYTES_PER_TICK) continue;
    bytes = 0;
    await endOfTick(server.timers);
  }
  slot.complete();
}

function* writeResult(out: ReplyBuffer, request: SearchRequest, { total, rows }: SearchResult): Writing {
  const hasContent = request.returned?.length !== 0;
  const isMap = out.resp === 3;
  if (isMap) {
    out.map(5);
    out.simple('attributes');
    out.array(0);
    out.simple('format');
    out.simple('STRING');
    out.simple('results');
    out.array(rows.length);
  } else {
    out.array(1 + rows.length * (1 + Number(request.withScores) + Number(hasContent)));
    out.integer(total);
  }
  for (const row of rows) yield* writeRow(out, request, row, hasContent ? yield* pairsOf(request, row) : undefined);
  if (!isMap) return;
  out.simple('total_results');
  out.integer(total);
  out.simple('warning');
  out.array(0);
}

function* writeRow(out: ReplyBuffer, { withScores }: SearchRequest, { hit }: Row, pairs?: readonly Pair[]): Writing {
  const isMap = out.resp === 3;
  if (isMap) {
    out.map(2 + Number(withScores) + Number(pairs !== undefined));
    out.simple('id');
  }
  out.bulkBinary(hit.key);
  yield hit.key.length;
  if (withScores) {
    if (isMap) out.simple('score');
    out.double(hit.score);
  }
  if (pairs !== undefined) {
    if (isMap) out.simple('extra_attributes');
    out.map(pairs.length);
    for (const [name, value] of pairs) {
      out.bulkBinary(name);
      out.bulk(value);
      yield name.length + value.length;
    }
  }
  if (!isMap) return;
  out.simple('values');
  out.array(0);
}

/** Without `RETURN`, the distances and the field of `SORTBY` precede the document. */
function* pairsOf({ returned, distanceNames, order }: SearchRequest, row: Row): Writing<readonly Pair[]> {
  const items: readonly Returned[] = returned ?? [
    ...distanceNames.map((name, yields) => ({ name, yields })),
    ...(order.by === 'field' ? [order.field] : []),
  ];
  const pairs: Pair[] = [];
  for (const item of items) {
    const value = 'yields' in item ? distanceText(row.hit.distances[item.yields]) : row.content.text(item.selector);
    if (value !== undefined) pairs.push([item.name, value]);
    yield value?.length ?? 0;
  }
  if (returned !== undefined) return pairs;
  const whole = row.content.whole();
  return pairs.length === 0 ? whole : pairs.concat(whole.filter(([name]) => pairs.every(([taken]) => taken !== name)));
}

/** Like `%.12g` in C. Undefined if the document has no such distance. */
function distanceText(distance: number): Buffer | undefined {
  if (Number.isNaN(distance)) return undefined;
  if (!Number.isFinite(distance)) return Buffer.from(distance < 0 ? '-inf' : 'inf');
  const rounded = Number(distance.toPrecision(DISTANCE_DIGITS));
  const size = Math.abs(rounded);
  const isPlain = size === 0 || (size >= 1e-4 && size < 10 ** DISTANCE_DIGITS);
  return Buffer.from(isPlain ? `${rounded}` : rounded.toExponential().replace(/(?<=e[+-])(?=\d$)/, '0'));
}
