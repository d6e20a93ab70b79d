/** Makes the RDB codec of a type whose values are sequences of items: lists, sets, hashes, sorted sets and arrays. */

import { runToCompletion, type Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { newElement } from '../new-element.js';
import { encodedPayload } from './encoded-payload.js';
import { NameSet } from './name-set.js';
import {
  type DecodedValue,
  type EncodedKey,
  RDB_VERSION,
  type RdbCodec,
  type StepTarget,
  type Words,
} from './rdb-codec.js';
import { MalformedData, RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

/** Number of elements validated between yields. */
const ELEMENTS_PER_STEP = 1_000;
const STEPPED_BYTES_MIN = 128 * 1024;
const STEP_WORDS = 2000;
const STEP_BYTES = 256 * 1024;

export interface Batch {
  readonly words: readonly Buffer[];
  /** The expiry of each element as Unix time in ms, or 0 for none. */
  readonly expiriesMs?: readonly number[];
}

/** One RDB encoding of a type. */
export interface Layout {
  /** Yields the words in small batches as they are read. */
  batches(reader: RdbReader): Iterable<Batch>;
  skip(reader: RdbReader): void;
}

export interface ItemFormat extends Pick<RdbCodec, 'encoder' | 'isDumpedWhole'> {
  /** What the words of a batch are: only values, only names, or alternating names and values. */
  readonly words: 'values' | 'names' | 'pairs';
  layoutOf(form: ValueForm): Layout | undefined;
  /** Throws `MalformedData`. */
  checkValue?(value: Buffer): void;
  /** Returns the command that adds elements to an imported key. */
  addCommand(key: Buffer, elements: readonly Element[]): Words;
  /** Returns the commands that set the TTLs of added elements. */
  expiryCommands?(key: Buffer, elements: readonly Element[]): readonly Words[];
  /** See `ImportSteps`. */
  readonly lengthCommand?: string;
}

export function itemCodec(format: ItemFormat): RdbCodec {
  const { encoder, isDumpedWhole, lengthCommand } = format;
  return {
    encoder,
    ...(isDumpedWhole && { isDumpedWhole }),
    reads: (form) => format.layoutOf(form) !== undefined,
    skip: (reader, form) => format.layoutOf(form)?.skip(reader),
    decode: (reader, form, nowMs) => decode(format, reader, form, nowMs),
    steps: {
      bytesMin: STEPPED_BYTES_MIN,
      ...(lengthCommand && { lengthCommand }),
      write: (key, target) => writeInSteps(format, key, target),
    },
  };
}

function* decode(format: ItemFormat, reader: RdbReader, form: ValueForm, nowMs: number): Work<DecodedValue> {
  const bytes = reader.bytes.subarray(reader.at);
  const names = new NameSet();
  let isExpired = true;
  let count = 0;
  let pausedAt = 0;
  for (const { words, expiriesMs } of batchesOf(format, reader, form)) {
    for (let at = 0; format.words === 'pairs' && at < words.length; at += 2) {
      if (!names.add(words[at])) throw new MalformedData('duplicate element');
      format.checkValue?.(words[at + 1]);
    }
    isExpired &&= expiriesMs?.every((expiryMs) => !isLive(expiryMs, nowMs)) === true;
    count += format.words === 'pairs' ? words.length / 2 : words.length;
    if (count - pausedAt < ELEMENTS_PER_STEP) continue;
    pausedAt = count;
    yield;
  }
  if (count === 0) throw new MalformedData('a collection is empty');
  const each = (): Iterable<Element> =>
    elementsIn(format, batchesOf(format, new RdbReader(bytes), form), nowMs, new NameSet());
  return { count, isExpired, each };
}

function* batchesOf(format: ItemFormat, reader: RdbReader, form: ValueForm): Generator<Batch, void> {
  for (const batch of format.layoutOf(form)?.batches(reader) ?? []) {
    if (format.words === 'pairs' && batch.words.length % 2 !== 0) throw new MalformedData('an element has no value');
    yield batch;
  }
}

/** With `seen`, repeated members of a set are omitted. */
function* elementsIn(
  format: ItemFormat,
  batches: Iterable<Batch>,
  nowMs: number,
  seen?: NameSet,
): Generator<Element, void> {
  for (const { words, expiriesMs } of batches) {
    if (format.words === 'values') for (const value of words) yield newElement('', value);
    else if (format.words === 'names') {
      for (const name of words) if (seen?.add(name) !== false) yield newElement(name.toString('latin1'));
    } else {
      for (let at = 0; at < words.length; at += 2) {
        const expiryMs = expiriesMs?.[at / 2] ?? 0;
        if (isLive(expiryMs, nowMs)) yield newElement(words[at].toString('latin1'), words[at + 1], expiryMs);
      }
    }
  }
}

function isLive(expiryMs: number, nowMs: number): boolean {
  return expiryMs === 0 || expiryMs > nowMs;
}

async function writeInSteps(format: ItemFormat, key: EncodedKey, target: StepTarget): Promise<void> {
  const all = elementsIn(format, batchesOf(format, new RdbReader(key.value), key), target.nowMs());
  let isFirst = true;
  for (const elements of stepsOf(all, format.words === 'pairs' ? STEP_WORDS / 2 : STEP_WORDS)) {
    if (isFirst) {
      const { pieces } = runToCompletion(encodedPayload(format.encoder(RDB_VERSION.redis70, 0), () => elements));
      await target.begin(Buffer.concat(pieces), elements.length);
    } else await target.add([format.addCommand(key.name, elements)], elements.length);
    isFirst = false;
    await Promise.all(format.expiryCommands?.(key.name, elements).map((words) => target.call(words)) ?? []);
  }
}

function* stepsOf(all: Iterable<Element>, countMax: number): Generator<Element[], void> {
  let [step, bytes]: [Element[], number] = [[], 0];
  for (const element of all) {
    bytes += element.name.length + element.value.length;
    if (step.push(element) < countMax && bytes < STEP_BYTES) continue;
    yield step;
    [step, bytes] = [[], 0];
  }
  if (step.length > 0) yield step;
}
