/** Writes the reply of `FT.SEARCH` in RediSearch's forms, with pauses if it is large. */

import type { Semaphore } from '../../../cluster/background/semaphore.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Call } from '../../commands/command.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { SizedResult } from '../coordination/coordinator.js';
import type { Row, SearchResult } from '../coordination/page.js';
import { REPLY_STEP_BYTES, REPLY_VALUE_BYTES_MIN, TIMED_STEP_US } from '../limits.js';
import type { Returned, SearchRequest } from '../query/request.js';
import type { Work } from '../work.js';

const DISTANCE_DIGITS = 12;

/** Yields the size of each value that it has written. */
type Writing = Generator<number, void, void>;

/**
 * A reply that outgrows `client-output-buffer-limit` is not continued, and its connection is closed. That limit counts
 * only complete replies, so the large ones of a connection are written one at a time, with `turn`.
 */
export async function respondWithResult(
  { server, connection, slot }: Call,
  request: SearchRequest,
  result: SizedResult,
  turn: Semaphore,
): Promise<void> {
  const { coordinator, scheduler } = server.search;
  const { out } = slot;
  const named = connection.replies.newBuffer();
  const work = inSteps(writeResult(out, named, request, result), server.node.clock);
  const complete = (): void => {
    named.clear();
    slot.complete();
  };
  if (work.next().done === true) return complete();
  await coordinator.memory.keep(result.bytes, () =>
    turn.run(1, () => scheduler.run(work, () => out.isOverfull || connection.discardsReplies).then(complete)),
  );
}

function* inSteps(writing: Writing, clock: Clock): Work<void> {
  let [bytes, startUs] = [0, clock.monotonicUs()];
  for (const size of writing) {
    bytes += Math.max(size, REPLY_VALUE_BYTES_MIN);
    if (bytes < REPLY_STEP_BYTES && clock.monotonicUs() - startUs < TIMED_STEP_US) continue;
    yield;
    [bytes, startUs] = [0, clock.monotonicUs()];
  }
}

/** `named` is an empty buffer for `writeContent`. */
function* writeResult(
  out: ReplyBuffer,
  named: ReplyBuffer,
  request: SearchRequest,
  { total, rows }: SearchResult,
): Writing {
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
  for (const row of rows)
    yield* writeRow(out, request, row, hasContent ? writeContent(out, named, request, row) : undefined);
  if (!isMap) return;
  out.simple('total_results');
  out.integer(total);
  out.simple('warning');
  out.array(0);
}

function* writeRow(out: ReplyBuffer, { withScores }: SearchRequest, { hit }: Row, content?: Writing): Writing {
  const isMap = out.resp === 3;
  if (isMap) {
    out.map(2 + Number(withScores) + Number(content !== undefined));
    out.simple('id');
  }
  out.bulkBinary(hit.key);
  yield hit.key.length;
  if (withScores) {
    if (isMap) out.simple('score');
    out.double(hit.score);
  }
  if (content !== undefined) {
    if (isMap) out.simple('extra_attributes');
    yield* content;
  }
  if (!isMap) return;
  out.simple('values');
  out.array(0);
}

/**
 * Without `RETURN`, the distances and the field of `SORTBY` precede the document. Such items may be missing, so they wait
 * in `named` until they are counted.
 */
function* writeContent(out: ReplyBuffer, named: ReplyBuffer, request: SearchRequest, { hit, content }: Row): Writing {
  const { returned, distanceNames, order } = request;
  const items: readonly Returned[] = returned ?? [
    ...distanceNames.map((name, yields) => ({ name, yields })),
    ...(order.by === 'field' ? [order.field] : []),
  ];
  const names: string[] = [];
  for (const item of items) {
    if (named.isOverfull) break;
    const value = 'yields' in item ? distanceText(hit.distances[item.yields]) : content.text(item.selector);
    if (value !== undefined) {
      names.push(item.name);
      named.bulkBinary(item.name);
      if (typeof value === 'string') named.error(value);
      else named.bulk(value);
    }
    yield item.name.length + (value?.length ?? 0);
  }
  const others = returned === undefined ? content.whole().filter(([name]) => !names.includes(name)) : [];
  content.release?.();
  out.map(names.length + others.length);
  out.append(named);
  named.clear();
  for (const [name, value] of others) {
    out.bulkBinary(name);
    out.bulk(value);
    yield name.length + value.length;
  }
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
