/**
 * HOT PATH. Tells a stream's elements (`parts.ts`) from those that a collection of another type left under its
 * key.
 */

import { FieldReader, tryDecode } from '../../../cluster/bytes/byte-fields.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { DeliveredRanges } from './delivered-ranges.js';
import { areFields } from './fields.js';
import { entryFields, LENGTH_BYTES, PART, WRITER_BYTES } from './parts.js';

const ID_BYTES = 16;
const NUMBER_BYTES = 8;

const LAYOUTS: Readonly<Record<string, (element: Element) => boolean>> = {
  [PART.added]: ({ name, value }) => bytesAfterGroup(name) >= 0 && value.length >= ID_BYTES + NUMBER_BYTES,
  [PART.consumer]: ({ name, value }) => bytesAfterGroup(name) >= 0 && value.length >= NUMBER_BYTES,
  [PART.settings]: ({ name, value }) => name !== PART.settings || value.length === NUMBER_BYTES,
  [PART.entry]: (element) => element.name.length === 1 + ID_BYTES && areFields(entryFields(element)),
  [PART.group]: ({ name, value }) => bytesAfterGroup(name) === WRITER_BYTES && isProgress(value),
  // The sequence number is a safe integer, so its first byte is zero.
  [PART.counts]: ({ name, value }) =>
    name.length === 1 + WRITER_BYTES && value.length >= 2 * (NUMBER_BYTES + ID_BYTES) && value[0] === 0,
  [PART.pending]: ({ name, value }) => bytesAfterGroup(name) === ID_BYTES && value.length >= 2 * NUMBER_BYTES,
};

/** Whether the element has the layout of its kind. Elements of unknown kinds are preserved, but never decoded. */
export function isStreamElement(element: Element): boolean {
  return LAYOUTS[element.name[0]]?.(element) ?? true;
}

/** Negative if the name is too short for the group that it announces. */
function bytesAfterGroup(name: string): number {
  const restBytes = name.length - 1 - LENGTH_BYTES;
  return restBytes < 0 ? restBytes : restBytes - Buffer.from(name, 'latin1').readUInt32BE(1);
}

function isProgress(value: Buffer): boolean {
  const decode = (): boolean => {
    const reader = new FieldReader(value);
    reader.raw(ID_BYTES + NUMBER_BYTES);
    new DeliveredRanges().join(reader);
    return true;
  };
  return tryDecode(decode) ?? false;
}
