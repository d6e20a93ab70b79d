/**
 * Turns the indexes that RediSearch stores in an RDB file into the arguments of `FT.CREATE`. It includes the options
 * that Cartwheel lacks, so that a node refuses them by name.
 *
 * ```
 *   when | count | index …
 *   index:   name | flags | count | field … | rule | [stop words] | [synonyms] | timeout ms | aliases
 *   field:   name | [path] | type | options | sort position | what the type needs
 *   rule:    key type | prefixes | [filter] | [language field] | [score field] | [payload field] | score | language
 *            | whether all documents are listed, since encoding 24
 * ```
 *
 * Strings end with a zero byte, except for stop words and separators.
 */

import { PART, skipParts } from './module-parts.js';
import { MalformedData, RdbReader, TooLong } from './rdb-reader.js';

/** From RediSearch 2.4 on. */
const ENCODING = { first: 20, multi: 21, indexAll: 24, withoutCapacity: 25, last: 27 } as const;
const STRING_BYTES_MAX = 64 * 1024;
const MS_PER_SECOND = 1000;

const INDEX_FLAG = { stopWords: 0x8, synonyms: 0x100, temporary: 0x200 } as const;
/** Each option clears its flag. */
const STORAGE_OPTIONS = { NOOFFSETS: 0x1, NOFIELDS: 0x2, NOFREQS: 0x10, NOHL: 0x40 } as const;
const RULE_OPTIONS = ['FILTER', 'LANGUAGE_FIELD', 'SCORE_FIELD', 'PAYLOAD_FIELD'] as const;
/** By the position of their bit. */
const FIELD_TYPES = ['TEXT', 'NUMERIC', 'GEO', 'TAG', 'VECTOR', 'GEOSHAPE'] as const;
/** In an order that `FT.CREATE` accepts. */
const FIELD_OPTIONS = {
  NOSTEM: 0x2,
  'PHONETIC dm:en': 0x8,
  WITHSUFFIXTRIE: 0x40,
  INDEXEMPTY: 0x100,
  INDEXMISSING: 0x200,
  SORTABLE: 0x1,
  UNF: 0x20,
  NOINDEX: 0x4,
} as const;
const CASE_SENSITIVE = 0x1;
const ALGORITHMS = ['FLAT', 'HNSW', 'TIERED', 'SVS-VAMANA'] as const;
const VECTOR_TYPES = ['FLOAT32', 'FLOAT64', 'BFLOAT16', 'FLOAT16', 'INT8', 'UINT8'] as const;
const METRICS = ['L2', 'IP', 'COSINE'] as const;

export interface RediSearchIndex {
  /** From the name on. */
  readonly args: readonly Buffer[];
  /** What other commands have added to the index. */
  readonly additions: readonly ('aliases' | 'synonyms')[];
}

/** `bytes` are the parts after the type ID. Returns undefined if their encoding or layout is unknown. */
export function readRediSearchIndexes(bytes: Buffer, encoding: number): RediSearchIndex[] | undefined {
  if (encoding < ENCODING.first || encoding > ENCODING.last) return undefined;
  try {
    const parts = new Parts(bytes);
    parts.number();
    const indexes = parts.list(() => readIndex(parts, encoding));
    return parts.isAtEnd ? indexes : undefined;
  } catch (error) {
    if (error instanceof MalformedData || error instanceof TooLong) return undefined;
    throw error;
  }
}

function readIndex(parts: Parts, encoding: number): RediSearchIndex {
  const name = parts.text();
  const flags = parts.number();
  const fields = parts.list(() => readField(parts, encoding)).flat();
  const options = [readRule(parts, encoding), wordsOf(STORAGE_OPTIONS, ~flags)];
  if (flags & INDEX_FLAG.stopWords) options.push(['STOPWORDS', ...counted(parts.list(() => parts.bytes()))]);
  const synonyms = flags & INDEX_FLAG.synonyms ? parts.list(() => [parts.text(), parts.list(() => parts.text())]) : [];
  const timeoutMs = parts.number();
  if (flags & INDEX_FLAG.temporary) options.push(['TEMPORARY', `${Math.ceil(timeoutMs / MS_PER_SECOND)}`]);
  const added = { aliases: parts.list(() => parts.text()), synonyms };
  return {
    args: [name, ...options.flat(), 'SCHEMA', ...fields].map((word) => Buffer.from(word, 'latin1')),
    additions: (['aliases', 'synonyms'] as const).filter((kind) => added[kind].length > 0),
  };
}

function readRule(parts: Parts, encoding: number): string[] {
  const words = ['ON', parts.text(), 'PREFIX', ...counted(parts.list(() => parts.text()))];
  for (const option of RULE_OPTIONS) if (parts.number() !== 0) words.push(option, parts.text());
  const [score, language] = [parts.number(), parts.number()];
  if (score !== 1) words.push('SCORE', `${score}`);
  // Releases number the other languages differently.
  if (language !== 0) words.push('LANGUAGE', 'non-English');
  if (encoding >= ENCODING.indexAll) parts.number();
  return words;
}

function readField(parts: Parts, encoding: number): string[] {
  const name = parts.text();
  const words = parts.number() === 0 ? [name] : [parts.text(), 'AS', name];
  const type = named(FIELD_TYPES, Math.log2(parts.number()));
  const [options] = parts.numbers(2);
  words.push(type);
  if (type === 'TEXT') words.push('WEIGHT', `${parts.numbers(2)[1]}`);
  if (type === 'TAG') words.push(...readTagOptions(parts));
  if (type === 'VECTOR') words.push(...readVectorOptions(parts, encoding));
  // Releases append different numbers to vectors and shapes. A string always follows a field.
  if (type === 'VECTOR' || type === 'GEOSHAPE') parts.skipNumbers();
  const meaningful = options & FIELD_OPTIONS.SORTABLE ? options : options & ~FIELD_OPTIONS.UNF;
  return [...words, ...wordsOf(FIELD_OPTIONS, meaningful)];
}

function readTagOptions(parts: Parts): string[] {
  const [flags, separator] = [parts.number(), parts.bytes()];
  return [
    ...(separator === '\0' ? [] : ['SEPARATOR', separator]),
    ...wordsOf({ CASESENSITIVE: CASE_SENSITIVE }, flags),
  ];
}

/** `blob size | algorithm | [inner algorithm | threshold] | type | dimensions | metric | multi | capacity | M | EF | EF` */
function readVectorOptions(parts: Parts, encoding: number): string[] {
  const outer = named(ALGORITHMS, parts.numbers(2)[1]);
  const algorithm = outer === 'TIERED' ? named(ALGORITHMS, parts.numbers(2)[0]) : outer;
  const [type, dimensions, metric] = parts.numbers(3);
  const words = ['TYPE', named(VECTOR_TYPES, type), 'DIM', `${dimensions}`, 'DISTANCE_METRIC', named(METRICS, metric)];
  if (algorithm === 'HNSW') {
    if (encoding >= ENCODING.multi) parts.number();
    if (encoding < ENCODING.withoutCapacity) parts.number();
    for (const option of ['M', 'EF_CONSTRUCTION', 'EF_RUNTIME']) words.push(option, `${parts.number()}`);
  }
  return [algorithm, ...counted(words)];
}

function wordsOf(options: Readonly<Record<string, number>>, flags: number): string[] {
  return Object.entries(options).flatMap(([words, flag]) => (flags & flag ? words.split(' ') : []));
}

function counted(words: readonly string[]): string[] {
  return [`${words.length}`, ...words];
}

function named<T>(names: readonly T[], code: number): T {
  if (names[code] === undefined) throw new MalformedData('an index has an unknown code');
  return names[code];
}

/** Each method throws `MalformedData` if the next part is of another kind. Strings are binary. */
class Parts {
  readonly #values: (number | string)[] = [];
  #at = 0;

  constructor(bytes: Buffer) {
    skipParts(new RdbReader(bytes), (code, start) => {
      const part = new RdbReader(bytes.subarray(start), STRING_BYTES_MAX);
      if (code === PART.string) this.#values.push(part.string().toString('latin1'));
      else this.#values.push(code === PART.double ? part.take(8).readDoubleLE() : part.length());
    });
  }

  get isAtEnd(): boolean {
    return this.#at === this.#values.length;
  }

  number(): number {
    const value = this.#values[this.#at++];
    if (typeof value !== 'number') throw new MalformedData('an index lacks a number');
    return value;
  }

  numbers(count: number): number[] {
    return Array.from({ length: count }, () => this.number());
  }

  skipNumbers(): void {
    while (typeof this.#values[this.#at] === 'number') this.#at++;
  }

  bytes(): string {
    const value = this.#values[this.#at++];
    if (typeof value !== 'string') throw new MalformedData('an index lacks a string');
    return value;
  }

  text(): string {
    return this.bytes().replace(/\0$/, '');
  }

  list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.number(); left > 0; left--) items.push(read());
    return items;
  }
}
