/**
 * Builds the payload of `versioned-payload.ts` without holding the collection. A first pass over the elements finds
 * what the header needs, and a second one encodes them. The footer has no checksum.
 */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { TIMED_HASH, timedHashHeader, writeTimedField } from '../../types/hash/timed-rdb.js';
import { PART } from '../../types/stream/parts.js';
import { NodePacker } from '../../types/stream/rdb-nodes.js';
import { streamOf } from '../../types/stream/rdb-reader.js';
import { STREAM_FORMS, writeMetadata, writeNode } from '../../types/stream/rdb-writer.js';
import type { Stream } from '../../types/stream/stream.js';
import { WRITERS } from './collection-payload.js';
import { uncheckedFooter } from './payload.js';
import type { PayloadWriter } from './payload-writer.js';
import type { ValueForm } from './value-form.js';
import { WRITTEN_TYPES } from './value-types.js';
import { type Loss, streamFormatFor } from './versioned-payload.js';

export interface PieceEncoder {
  survey(element: Element): void;
  /** Writes the header, and returns what the payload will lack. */
  begin(to: PayloadWriter): readonly Loss[];
  write(to: PayloadWriter, element: Element): void;
  end(to: PayloadWriter): void;
}

export class ElementsEncoder implements PieceEncoder {
  #count = 0;
  #lowestMs = Number.POSITIVE_INFINITY;

  constructor(
    private readonly type: 'list' | 'set' | 'hash' | 'zset',
    private readonly version: number,
  ) {}

  get #isTimed(): boolean {
    return Number.isFinite(this.#lowestMs) && this.version >= TIMED_HASH.version;
  }

  survey({ expiryMs }: Element): void {
    this.#count++;
    if (expiryMs !== 0) this.#lowestMs = Math.min(this.#lowestMs, expiryMs);
  }

  begin(to: PayloadWriter): readonly Loss[] {
    if (this.#isTimed) {
      for (const part of timedHashHeader(this.#count, this.#lowestMs)) to.raw(part);
      return [];
    }
    to.raw(Buffer.of(WRITTEN_TYPES[this.type]));
    to.length(this.#count);
    return Number.isFinite(this.#lowestMs) ? ['field-ttls'] : [];
  }

  write(to: PayloadWriter, element: Element): void {
    if (this.#isTimed) writeTimedField(to, element, this.#lowestMs);
    else WRITERS[this.type](to, element);
  }

  end(to: PayloadWriter): void {
    to.raw(uncheckedFooter(this.#isTimed ? TIMED_HASH.version : undefined));
  }
}

export class StreamEncoder implements PieceEncoder {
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

  end(to: PayloadWriter): void {
    if (this.#outline === undefined) throw new Error('the payload has no header');
    const { stream, form } = this.#outline;
    writeNode(to, this.#packer.finish());
    runToCompletion(writeMetadata(to, stream, this.#length, form, this.nowMs));
    to.raw(uncheckedFooter(form.version));
  }
}
