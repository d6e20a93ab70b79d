/**
 * Copies a filter in chunks. The first is the header. The others are parts of one layer, and their iterator is one more
 * than the offset of their end in the joined layers.
 */
import type { Work } from '../../../../cluster/collections/key-command.js';
import { integerOf, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { onParsed } from '../../../commands/parsed-row.js';
import type { Paged } from '../../../datatypes/paged.js';
import { BAD_DATA, decodeHeader, encodeHeader } from '../chunk-header.js';
import { BLOOM, Filter } from '../filter.js';
import { CHUNK_BYTES_MAX, PAGE_BYTES, PAGES_PER_STEP } from '../limits.js';
import { countName, type StoredLayer } from '../names.js';
import { described, NOT_FOUND } from './bloom-row.js';

const HEADER_ITERATOR = 1;
const COMPLEXITY = 'O(B) for a chunk of B bytes';

interface Place {
  readonly layer: StoredLayer;
  readonly offset: number;
  /** The bytes from there to the end of the layer. */
  readonly bytesLeft: number;
}

function placeOf({ layers }: Filter, joinedOffset: number): Place | undefined {
  let offset = joinedOffset;
  for (const layer of offset < 0 ? [] : layers) {
    if (offset < layer.bits / 8) return { layer, offset, bytesLeft: layer.bits / 8 - offset };
    offset -= layer.bits / 8;
  }
  return undefined;
}

/** Visits the parts of a chunk that starts at `offset` of its layer, with their page and their offset in it. */
function* eachPart(
  chunk: Buffer,
  offset: number,
  visit: (part: Buffer, page: number, from: number) => void,
): Work<void> {
  for (let at = 0; at < chunk.length;) {
    const [page, from] = [Math.floor((offset + at) / PAGE_BYTES), (offset + at) % PAGE_BYTES];
    const part = chunk.subarray(at, at + PAGE_BYTES - from);
    visit(part, page, from);
    at += part.length;
    if ((page + 1) % PAGES_PER_STEP === 0) yield;
  }
}

function* readChunk(filter: Filter, { layer, offset, bytesLeft }: Place): Work<Buffer> {
  const chunk = Buffer.alloc(Math.min(bytesLeft, CHUNK_BYTES_MAX));
  yield* eachPart(chunk, offset, (part, page, from) => filter.page(layer, page)?.subarray(from).copy(part));
  return chunk;
}

function loadHeader(elements: Paged, header: Buffer): string | undefined {
  const chain = decodeHeader(header);
  if (typeof chain === 'string') return chain;
  for (const layer of chain.layers) elements.set(countName(layer, chain), Buffer.from(String(layer.items)));
  return undefined;
}

function* loadChunk(elements: Paged, iterator: number, chunk: Buffer): Work<string | undefined> {
  const filter = Filter.open(elements);
  if (filter === undefined) return iterator === HEADER_ITERATOR ? loadHeader(elements, chunk) : NOT_FOUND;
  if (iterator <= 0 || iterator < chunk.length) return BAD_DATA;
  const place = placeOf(filter, iterator - 1 - chunk.length);
  if (place === undefined) return 'ERR invalid offset - no link found';
  if (chunk.length > place.bytesLeft) return 'ERR invalid chunk - Too big for current filter';
  yield* eachPart(chunk, place.offset, (part, page, from) => filter.overwrite(place.layer, page, from, part));
  yield* filter.save();
  return undefined;
}

export const chunkCommands: readonly CommandRow[] = [
  onKey(BLOOM, {
    ...described({
      name: 'bf.scandump',
      summary: 'Get the next chunk of a Bloom filter, for BF.LOADCHUNK',
      arity: 3,
      complexity: COMPLEXITY,
      syntax: 'iterator:integer',
      isWrite: false,
      isFast: false,
    }),
    *run(elements, { args, out }) {
      const filter = Filter.open(elements);
      if (filter === undefined) return NOT_FOUND;
      const iterator = Number(parseInt64(args[2]));
      if (Number.isNaN(iterator)) return 'Second argument must be numeric';
      const place = placeOf(filter, iterator - 1);
      const header = iterator === 0 ? encodeHeader({ ...filter.growth, layers: filter.layers }) : undefined;
      const chunk = place ? yield* readChunk(filter, place) : (header ?? Buffer.alloc(0));
      out.array(2);
      out.integer(place ? iterator + chunk.length : header ? HEADER_ITERATOR : 0);
      return void out.bulk(chunk);
    },
  }),
  onParsed(BLOOM, {
    ...described({
      name: 'bf.loadchunk',
      summary: 'Restore a chunk of a Bloom filter that BF.SCANDUMP has returned',
      arity: 4,
      complexity: COMPLEXITY,
      syntax: 'iterator:integer data:string',
      isWrite: true,
      isFast: false,
    }),
    takesLongValues: true,
    parse([, , iterator, { length }]) {
      if (length > CHUNK_BYTES_MAX) fail(`ERR chunk is ${length} bytes long; at most ${CHUNK_BYTES_MAX} are allowed`);
      return Number(integerOf(iterator, 'ERR Second argument must be numeric'));
    },
    *run(elements, iterator, { args, out }) {
      return (yield* loadChunk(elements, iterator, args[3])) ?? void out.ok();
    },
  }),
];
