/** HOT PATH. Some thousands of documents, with their own dictionary and columns. It only grows, until it is dropped. */

import type { Field, TextField } from '../definition/definition.js';
import type { Document, FieldValue } from '../documents/document.js';
import { LazyTerms, type Terms, wordWeightOf } from '../documents/terms.js';
import { WORDS } from '../evaluation/plan.js';
import type { Pace, Work } from '../work.js';
import { ListColumn, StringColumn } from './columns.js';
import { Dictionary } from './dictionary.js';
import { NOT_FOUND } from './hash-table.js';
import { Meter } from './meter.js';
import { VectorColumn } from './vector-column.js';
import { VectorMemory } from './vector-memory.js';

/** Follows the terms of each string, so that no phrase spans two. */
const END_OF_STRING = -1;
/** Estimates for `sizes`. */
const DOCUMENT_BYTES = 64;
const TERM_BYTES = 12;
/** The objects of a segment and of each of its fields, apart from their arrays. */
const SEGMENT_HEAP_BYTES = 1500;
const FIELD_HEAP_BYTES = 150;

/** A document's id is its row in all columns. */
export class Segment {
  /** The documents that were added completely. Columns and postings may hold a part of the next one. */
  count = 0;
  readonly meter: Meter;
  readonly dictionary: Dictionary;
  readonly vectorMemory: VectorMemory;
  readonly keys: StringColumn;
  /** These four have a column at the position of each field that needs one. */
  readonly terms: ListColumn<Int32Array>[] = [];
  readonly numbers: ListColumn<Float64Array>[] = [];
  readonly vectors: VectorColumn[] = [];
  readonly sortStrings: StringColumn[] = [];

  shards: Int32Array;
  /** Unsigned. */
  versions: Int32Array;
  writtenAt: Float64Array;
  /** For BM25. */
  lengths: Float64Array;
  /** The epoch in which each document was deleted, replaced or moved. Infinite while it is live. */
  removedIn: Float64Array;
  /** Roughly the memory of each document, which tells when compaction is worthwhile. */
  sizes: Int32Array;
  liveSize = 0;
  removedSize = 0;

  constructor(
    /** Its place in the index. A later segment may get the same one. */
    readonly number: number,
    private readonly fields: readonly Field[],
    parent: Meter,
    seed: number,
  ) {
    const meter = new Meter(parent);
    meter.add(0, SEGMENT_HEAP_BYTES + FIELD_HEAP_BYTES * fields.length);
    this.meter = meter;
    this.dictionary = new Dictionary(meter, seed);
    this.vectorMemory = new VectorMemory(meter, fields);
    this.keys = new StringColumn(meter);
    for (const field of fields) {
      const { position, type } = field;
      if (type === 'TAG' || type === 'TEXT') this.terms[position] = new ListColumn(meter, new Int32Array(0));
      if (type === 'NUMERIC' || type === 'GEO') this.numbers[position] = new ListColumn(meter, new Float64Array(0));
      if (type === 'VECTOR') this.vectors[position] = new VectorColumn(meter, this.vectorMemory, field);
      else if (type !== 'NUMERIC') this.sortStrings[position] = new StringColumn(meter);
    }
    this.shards = meter.count(new Int32Array(0));
    this.versions = meter.count(new Int32Array(0));
    this.writtenAt = meter.count(new Float64Array(0));
    this.lengths = meter.count(new Float64Array(0));
    this.removedIn = meter.count(new Float64Array(0));
    this.sizes = meter.count(new Int32Array(0));
  }

  /** Writes the next document, for `commit`. If it throws or is abandoned, the segment must take no other. */
  *write({ key, version, writtenAt, values }: Document, shard: number, pace: Pace): Work<void> {
    const id = this.count;
    if (id === this.sizes.length) this.#grow();
    this.shards[id] = shard;
    this.versions[id] = version;
    this.writtenAt[id] = writtenAt;
    this.removedIn[id] = Number.POSITIVE_INFINITY;
    this.sizes[id] = DOCUMENT_BYTES + key.length;
    this.keys.put(id, key);
    for (let position = 0; position < values.length; position++) {
      const field = this.fields[position];
      const value = values[position];
      if (field.type === 'TAG' || field.type === 'TEXT') {
        const column = this.terms[position];
        for (const terms of value.terms) {
          for (const text of terms) {
            if (text !== '') this.#addTerm(id, field, text, pace);
            if (pace.isDue(250 + 20 * text.length)) yield;
          }
          const at = column.extend(1);
          column.values[at] = END_OF_STRING;
          this.sizes[id] += Int32Array.BYTES_PER_ELEMENT;
        }
        column.finish(id);
      }
      const bytes = this.#addValues(id, field, value);
      this.sizes[id] += bytes;
      if (pace.isDue(100 + bytes)) yield;
    }
  }

  /** Makes the written document part of the segment, and returns its id. */
  commit(): number {
    this.liveSize += this.sizes[this.count];
    return this.count++;
  }

  remove(id: number, epoch: number): void {
    this.removedIn[id] = epoch;
    this.liveSize -= this.sizes[id];
    this.removedSize += this.sizes[id];
  }

  isLive(id: number): boolean {
    return this.removedIn[id] === Number.POSITIVE_INFINITY;
  }

  /** Reconstructs a document of a closed segment, so that compaction can write it to another segment. */
  read(id: number): Document {
    const values = this.fields.map((field): FieldValue => {
      const { type, position } = field;
      return {
        sortValue: this.sortValue(id, field),
        terms: type === 'TAG' || type === 'TEXT' ? this.#termsAt(id, this.terms[position]) : [],
        numbers: type === 'NUMERIC' || type === 'GEO' ? numbersAt(id, this.numbers[position]) : [],
        vectors: type === 'VECTOR' ? this.vectors[position].vectorsAt(id) : [],
      };
    });
    return { key: this.keys.textAt(id), version: this.versions[id] >>> 0, writtenAt: this.writtenAt[id], values };
  }

  sortValue(id: number, { type, position }: Field): number | string | undefined {
    if (type === 'VECTOR') return undefined;
    if (type === 'NUMERIC') {
      const column = this.numbers[position];
      const start = column.startOf(id);
      return start < column.endOf(id) ? column.values[start] : undefined;
    }
    const column = this.sortStrings[position];
    return column.has(id) ? column.textAt(id) : undefined;
  }

  #addTerm(id: number, field: Field, text: string, pace: Pace): void {
    const { dictionary } = this;
    const { position } = field;
    const term = dictionary.numberOf(field.type === 'TEXT' ? WORDS : position, text);
    dictionary.postings.add(term, id, position);
    const column = this.terms[position];
    const at = column.extend(1);
    column.values[at] = term;
    this.sizes[id] += TERM_BYTES + text.length;
    if (field.type === 'TEXT') this.#addWord(id, field, term, text, pace);
  }

  #addWord(id: number, field: TextField, term: number, word: string, pace: Pace): void {
    this.lengths[id] += wordWeightOf(field);
    const stem = field.isStemmed ? this.dictionary.stemOf(term, word, pace) : NOT_FOUND;
    if (stem !== NOT_FOUND) this.dictionary.postings.add(stem, id, field.position);
  }

  /** Adds all but the terms, and returns its size. */
  #addValues(id: number, { type, position }: Field, { sortValue, numbers, vectors }: FieldValue): number {
    if (type === 'VECTOR') return this.vectors[position].put(id, vectors);
    if (type === 'NUMERIC' || type === 'GEO') {
      const column = this.numbers[position];
      const start = column.extend(numbers.length);
      for (let at = 0; at < numbers.length; at++) column.values[start + at] = numbers[at];
      column.finish(id);
    }
    const text = typeof sortValue === 'string' ? sortValue : undefined;
    if (type !== 'NUMERIC') this.sortStrings[position].put(id, text);
    return (1 + numbers.length) * Float64Array.BYTES_PER_ELEMENT + (text?.length ?? 0);
  }

  #termsAt(id: number, column: ListColumn<Int32Array>): Terms[] {
    const strings: Terms[] = [];
    for (let start = column.startOf(id); start < column.endOf(id);) {
      const from = start;
      const isOne = column.values[from] !== END_OF_STRING && column.values[from + 1] === END_OF_STRING;
      const end = isOne ? from + 1 : column.values.indexOf(END_OF_STRING, from);
      strings.push(
        isOne ? [this.dictionary.textOf(column.values[from])] : new LazyTerms(() => this.#texts(column, from, end)),
      );
      start = end + 1;
    }
    return strings;
  }

  *#texts(column: ListColumn<Int32Array>, start: number, end: number): Generator<string> {
    for (let at = start; at < end; at++) yield this.dictionary.textOf(column.values[at]);
  }

  #grow(): void {
    const { meter } = this;
    const length = this.count + 1;
    this.shards = meter.grown(this.shards, length);
    this.versions = meter.grown(this.versions, length);
    this.writtenAt = meter.grown(this.writtenAt, length);
    this.lengths = meter.grown(this.lengths, length);
    this.removedIn = meter.grown(this.removedIn, length);
    this.sizes = meter.grown(this.sizes, length);
  }
}

function numbersAt(id: number, column: ListColumn<Float64Array>): number[] {
  const numbers: number[] = [];
  for (let at = column.startOf(id); at < column.endOf(id); at++) numbers.push(column.values[at]);
  return numbers;
}
