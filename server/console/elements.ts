/** Reads a collection's elements, with what a later change needs to detect that they are outdated. */
import { createHash } from 'node:crypto';
import { HttpError } from '../types/view/http-error.js';
import type { Values } from '../types/view/key-type.js';
import { ELEMENT_BYTES_MAX } from '../types/view/limits.js';
import { excerptOf, textOf } from '../types/view/replies.js';
import type { Api, ElementDetails, ElementPage } from './api-types.js';
import type { ConsoleKey } from './in-process-client.js';
import { KEY_TYPES } from './key-types.js';
import { versionOf } from './key-versions.js';
import { DOCUMENT_BYTES_MAX, ID_BYTES_MAX, SIBLINGS_BYTES_MAX, VALUE_BYTES_MAX } from './limits.js';

export async function elementPage(at: ConsoleKey, type: string, from: string): Promise<ElementPage> {
  const listing = KEY_TYPES.get(type)?.listing;
  if (listing === undefined) throw new HttpError(400, 'A key of this type has no elements.');
  const version = await versionOf(at);
  const { rows, cursor } = await listing.page(at, from);
  return {
    columns: listing.columns,
    rows: rows.map(({ cells }) => cells.map((cell) => excerptOf(cell))),
    elements: rows.map(({ element }) =>
      element && element.id.length <= ID_BYTES_MAX
        ? { id: textOf(element.id), digest: digestOf(element.values) }
        : null,
    ),
    cursor,
    version,
  };
}

export async function documentText(at: ConsoleKey, type: string): Promise<Api['document'][1]> {
  const document = KEY_TYPES.get(type)?.document;
  if (document === undefined) throw new HttpError(400, 'A key of this type is not a document.');
  const version = await versionOf(at);
  return { ...excerptOf(await document(at), DOCUMENT_BYTES_MAX), version };
}

/** Reads one element in full, provided that the key still has the type `expected`. */
export async function elementDetails(at: ConsoleKey, expected: string, id: Buffer): Promise<ElementDetails> {
  const version = await versionOf(at);
  const type = textOf(await at.client.call('TYPE', at.key));
  const values = type === expected ? await KEY_TYPES.get(type)?.read?.(at, id) : undefined;
  if (values === undefined) return { type, version, values: null };
  let bytesLeft = SIBLINGS_BYTES_MAX;
  const excerpts = values.map((value) => {
    bytesLeft -= value.length;
    return excerptOf(value, bytesLeft < 0 || value.length > VALUE_BYTES_MAX ? ELEMENT_BYTES_MAX : VALUE_BYTES_MAX);
  });
  return { type, version, values: excerpts, digest: digestOf(values) };
}

export function digestOf(values: Values): string {
  const hash = createHash('sha256');
  for (const value of values) hash.update(`${value.length} `).update(value);
  return hash.digest('base64url');
}
