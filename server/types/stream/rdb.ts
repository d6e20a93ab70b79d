/** The RDB codec of streams. `rdb-reader.ts` describes the format. */

import { runToCompletion, type Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { appendFooterInSteps } from '../../datatypes/rdb/payload.js';
import type { PayloadWriter } from '../../datatypes/rdb/payload-writer.js';
import { type Loss, RDB_VERSION, type RdbCodec, type RdbEncoder } from '../../datatypes/rdb/rdb-codec.js';
import type { ValueForm } from '../../datatypes/rdb/value-form.js';
import { PART } from './parts.js';
import { NodePacker } from './rdb-nodes.js';
import { readStream, skipStream, streamOf, streamVersion } from './rdb-reader.js';
import { streamSteps } from './rdb-steps.js';
import { STREAM_FORMS, type StreamFormat, writeMetadata, writeNode, writeStream } from './rdb-writer.js';
import { Stream } from './stream.js';

export const streamRdb: RdbCodec = {
  reads: (form) => streamVersion(form) > 0,
  skip: (reader, form) => skipStream(reader, streamVersion(form)),
  *decode(reader, form) {
    const stream = yield* readStream(reader, streamVersion(form));
    return { count: stream.size, isExpired: false, each: () => stream.each() };
  },
  encoder: (version, nowMs) => new StreamEncoder(version, nowMs),
  *payload({ loaded, each }, version, nowMs) {
    const stream = loaded instanceof Stream ? loaded : streamOf(each());
    const { format, losses } = streamFormatFor(stream, version, nowMs);
    return { pieces: yield* streamPayload(stream, format, nowMs), losses };
  },
  steps: streamSteps,
};

/** Returns the payload as consecutive buffers. Omits idempotency records that have expired at `nowMs`. */
export function* streamPayload(stream: Stream, format: StreamFormat = 'redis70', nowMs = 0): Work<readonly Buffer[]> {
  const form = STREAM_FORMS[format];
  return yield* appendFooterInSteps([Buffer.of(form.type), ...(yield* writeStream(stream, form, nowMs))], form.version);
}

function streamFormatFor(stream: Stream, version: number, nowMs: number): { format: StreamFormat; losses: Loss[] } {
  const groups = stream.groups();
  const recent: Loss[] = [];
  if (groups.some(({ delivered }) => delivered.released > 0)) recent.push('released-entries');
  if (stream.producers.hasState(nowMs)) recent.push('idempotency');
  const needsLatest = recent.length > 0 || stream.idmpCounts.first > 0;
  if (needsLatest && version >= RDB_VERSION.redis88) return { format: 'redis88', losses: [] };
  // Redis 7.2 added the time at which a consumer was last active. Without it, readers assume the seen time.
  const hasActiveTimes = groups.some((group) => group.consumers().some(({ seenMs, activeMs }) => seenMs !== activeMs));
  return { format: hasActiveTimes && version >= RDB_VERSION.redis74 ? 'redis72' : 'redis70', losses: recent };
}

class StreamEncoder implements RdbEncoder {
  readonly #packer = new NodePacker();
  /** The metadata and the first entry. */
  readonly #kept: Element[] = [];
  #lastEntry: Element | undefined;
  #length = 0;
  #nodes = 0;
  #outline: { readonly stream: Stream; readonly form: ValueForm } | undefined;

  constructor(
    private readonly version: number,
    private readonly nowMs: number,
  ) {}

  survey(element: Element): void {
    const isEntry = element.name.startsWith(PART.entry);
    if (!isEntry || this.#length++ === 0) this.#kept.push(element);
    else this.#lastEntry = element;
    if (isEntry && this.#packer.add(element) !== undefined) this.#nodes++;
  }

  begin(to: PayloadWriter): readonly Loss[] {
    const stream = streamOf(this.#kept.splice(0).concat(this.#lastEntry ?? []));
    const { format, losses } = streamFormatFor(stream, this.version, this.nowMs);
    this.#outline = { stream, form: STREAM_FORMS[format] };
    to.raw(Buffer.of(STREAM_FORMS[format].type));
    to.length(this.#nodes + Number(this.#packer.finish() !== undefined));
    return losses;
  }

  write(to: PayloadWriter, element: Element): void {
    if (element.name.startsWith(PART.entry)) writeNode(to, this.#packer.add(element));
  }

  end(to: PayloadWriter): number {
    if (this.#outline === undefined) throw new Error('the payload has no header');
    const { stream, form } = this.#outline;
    writeNode(to, this.#packer.finish());
    runToCompletion(writeMetadata(to, stream, this.#length, form, this.nowMs));
    return form.version;
  }
}
