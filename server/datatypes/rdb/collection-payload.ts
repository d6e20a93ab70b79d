/** Builds the `DUMP` payload of a collection incrementally. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import { JSON_TYPE } from '../../../cluster/types/json.js';
import { type CollectionType, type Element } from '../../../cluster/versioning/collection.js';
import { ARRAY_FORM, arrayHeader, writeArrayElement } from '../../types/array/rdb.js';
import { flattened } from '../../types/json/document.js';
import { encodeDocument } from '../../types/json/rdb.js';
import { STREAM_FORMS, type StreamFormat, writeStream } from '../../types/stream/rdb-writer.js';
import type { Stream } from '../../types/stream/stream.js';
import { ITEMS_PER_STEP } from '../work.js';
import { appendFooterInSteps } from './payload.js';
import { PayloadWriter } from './payload-writer.js';
import { encodeLength } from './rdb-writer.js';
import { WRITTEN_TYPES } from './value-types.js';

/** Elements can be large, so also yield after this many bytes. */
const BYTES_PER_STEP = 1024 * 1024;

type Named = Pick<Element, 'name' | 'value'>;

export const WRITERS: Readonly<
  Record<Exclude<CollectionType, 'stream' | typeof JSON_TYPE>, (to: PayloadWriter, element: Named) => void>
> = {
  list: (to, { value }) => to.string(value),
  set: (to, { name }) => to.text(name),
  hash(to, { name, value }) {
    to.text(name);
    to.string(value);
  },
  zset(to, { name, value }) {
    to.text(name);
    to.raw(value);
  },
  array: writeArrayElement,
};

/** Returns the payload as consecutive buffers. Hash field TTLs are omitted. */
export function* elementsPayload(
  type: Exclude<CollectionType, 'stream'>,
  elements: Iterable<Named>,
): Work<readonly Buffer[]> {
  if (type === JSON_TYPE) return yield* appendFooterInSteps(encodeDocument(flattened(elements).value));
  const to = new PayloadWriter();
  const write = WRITERS[type];
  let count = 0;
  let pauseAtBytes = BYTES_PER_STEP;
  let cursor: Buffer | undefined;
  for (const element of elements) {
    if (type === 'array' && element.name === ARRAY_CURSOR) {
      cursor = element.value;
      continue;
    }
    write(to, element);
    if (++count % ITEMS_PER_STEP !== 0 && to.size < pauseAtBytes) continue;
    pauseAtBytes = to.size + BYTES_PER_STEP;
    yield;
  }
  const first = Buffer.of(WRITTEN_TYPES[type]);
  if (type === 'array')
    return yield* appendFooterInSteps([first, ...arrayHeader(count, cursor), ...to.pieces], ARRAY_FORM.version);
  return yield* appendFooterInSteps([first, encodeLength(count), ...to.pieces]);
}

/** Like `elementsPayload`, for streams. Omits idempotency records that have expired at `nowMs`. */
export function* streamPayload(stream: Stream, format: StreamFormat = 'redis70', nowMs = 0): Work<readonly Buffer[]> {
  const form = STREAM_FORMS[format];
  return yield* appendFooterInSteps([Buffer.of(form.type), ...(yield* writeStream(stream, form, nowMs))], form.version);
}
