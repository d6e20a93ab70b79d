/** Definitions, documents and requests for tests that need no server. */
import assert from 'node:assert/strict';
import type { IndexDefinition } from '../../../../../server/search/definition/definition.js';
import { parseDefinition } from '../../../../../server/search/definition/parse-definition.js';
import { type Document, documentOf, IndexingFailure } from '../../../../../server/search/documents/document.js';
import { parseRequest } from '../../../../../server/search/query/parse-request.js';
import type { SearchRequest } from '../../../../../server/search/query/request.js';
import type { Work } from '../../../../../server/search/work.js';
import { OBJECT, type Selected } from '../../../../../server/types/searchable.js';

export type Argument = string | number | Buffer;
export type Member = Argument | boolean | null | typeof OBJECT | readonly Member[];
export type Members = Readonly<Record<string, Member>>;

function buffersOf(args: readonly Argument[]): Buffer[] {
  return args.map((argument) => (argument instanceof Buffer ? argument : Buffer.from(`${argument}`)));
}

/** Takes the arguments of `FT.CREATE` after the name. */
export function definitionOf(words: string): IndexDefinition {
  return parseDefinition(buffersOf(['i', ...words.split(' ')]));
}

/** Uses dialect 2. */
export function requestOf(definition: IndexDefinition, ...args: readonly Argument[]): SearchRequest {
  return parseRequest(definition, buffersOf([...args, 'DIALECT', 2]));
}

export function blobOf(vector: readonly number[]): Buffer {
  return Buffer.from(Float32Array.from(vector).buffer);
}

function selectedOf(member: Member): Selected {
  if (typeof member === 'string') return Buffer.from(member);
  if (member === OBJECT || member === null || typeof member !== 'object' || member instanceof Buffer) return member;
  return Array.from(member, selectedOf);
}

/** Knows the identifiers `name`, `$.name` and `$.name[*]`. */
export function indexed(
  definition: IndexDefinition,
  key: string,
  members: Members,
  writtenAt = 0,
): Document | IndexingFailure {
  const select = ({ identifier }: { identifier: string }): readonly Selected[] => {
    const member = members[identifier.replace(/^\$\.|\[\*\]$/g, '')];
    if (member === undefined) return [];
    const selected = selectedOf(member);
    if (!identifier.endsWith('[*]')) return [selected];
    return Array.isArray(selected) ? selected : [];
  };
  const content = { select, text: () => undefined, whole: () => [] };
  const version = Math.imul(writtenAt, 0x9e3779b1) >>> 0;
  return documentOf(definition, { key, version, writtenAt, validUntilMs: Number.POSITIVE_INFINITY, content });
}

export function validDocument(definition: IndexDefinition, key: string, members: Members, writtenAt = 0): Document {
  const document = indexed(definition, key, members, writtenAt);
  assert(!(document instanceof IndexingFailure), key);
  return document;
}

/** Runs `work`, and counts its steps. */
export function stepsOf(work: Work<unknown>): number {
  let steps = 1;
  while (work.next().done !== true) steps++;
  return steps;
}
