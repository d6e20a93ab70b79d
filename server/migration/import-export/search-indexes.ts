/** Lists, compares and creates search indexes through a client connection. */

import { isDeepStrictEqual } from 'node:util';
import type { NodeReply } from '../../client/node-client.js';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { quoted } from '../../protocol/quoted.js';
import type { IndexDefinition } from '../../search/definition/definition.js';
import { parseDefinition } from '../../search/definition/parse-definition.js';
import { SearchError } from '../../search/search-error.js';

const UNKNOWN_COMMAND = /^ERR unknown command/;
/** The replies of Redis, and of releases without search. */
const LACKS_DEFINITIONS = /^ERR (?:unknown (?:sub)?command|wrong number of arguments)/;
const INDEX_COUNT = /^search_number_of_indexes:(\d+)/m;
const PLAIN_WORD = /^[\w$.:*@|,[\]-]+$/;
/** These two also cover the texts of RediSearch and valkey-search. */
export const INDEX_EXISTS: RegExp = /index .*already exists/i;
const NO_SUCH_INDEX = /unknown index|no such index|index .*not found/i;

/** Runs a command in database 0, and retries transient errors. Rejects if the connection fails. */
export type Call = (...words: readonly (Buffer | string)[]) => Promise<NodeReply>;

export interface ListedIndexes {
  readonly names: readonly Buffer[];
  /** How many more there are. The user may lack `FT._LIST`, and valkey-search lists only the selected database. */
  readonly unnamed: number;
}

/** Works for any server. */
export async function listIndexes(call: Call): Promise<ListedIndexes> {
  const listed = await call('FT._LIST');
  if (listed instanceof Error && UNKNOWN_COMMAND.test(listed.message)) return { names: [], unnamed: 0 };
  const names = (Array.isArray(listed) ? listed : []).map((name) =>
    Buffer.isBuffer(name) ? name : Buffer.from(String(name)),
  );
  return { names, unnamed: Math.max(0, countIn(await call('INFO', 'everything')) - names.length) };
}

/** The definitions of a cluster. A user needs the permission for them only if `INFO` shows that there are any. */
export async function readIndexes(call: Call): Promise<readonly IndexArguments[] | Error> {
  const reply = await call('DYNAMO', 'DATABASES', 'INDEXES');
  if (!(reply instanceof Error)) return Array.isArray(reply) ? (reply as IndexArguments[]) : [];
  if (LACKS_DEFINITIONS.test(reply.message) || countIn(await call('INFO', 'search')) === 0) return [];
  return new Error(`the search indexes cannot be read: ${reply.message}`);
}

/** Like `readIndexes`, for frequent calls. While there is no index, it causes no peer message and no ACL denial. */
export async function pollIndexes(call: Call): Promise<readonly IndexArguments[] | Error> {
  const info = await call('INFO', 'search');
  return info instanceof Error || countIn(info) > 0 ? readIndexes(call) : [];
}

/** An existing index is kept if it is equivalent. Otherwise it differs, unless it is replaced. */
export async function createIndex(
  call: Call,
  args: IndexArguments,
  replaces: boolean,
): Promise<'created' | 'kept' | 'differing' | Error> {
  const definition = definitionOf(args);
  if (definition instanceof Error) return definition;
  const created = await call('FT.CREATE', ...args);
  if (!(created instanceof Error)) return 'created';
  if (!INDEX_EXISTS.test(created.message)) return created;
  const all = await readIndexes(call);
  if (all instanceof Error && !replaces) return all;
  const existing = all instanceof Error ? undefined : all.find(([name]) => name.equals(args[0]));
  if (existing !== undefined && isEquivalent(definition, definitionOf(existing))) return 'kept';
  if (!replaces) return 'differing';
  const replaced = (await dropIndex(call, args[0])) ?? (await call('FT.CREATE', ...args));
  // The first attempt of a retried command may have succeeded.
  return replaced instanceof Error && !INDEX_EXISTS.test(replaced.message) ? replaced : 'created';
}

/** Keeps the documents. A missing index is no error, nor is a server without search. */
export async function dropIndex(call: Call, name: Buffer): Promise<Error | undefined> {
  const reply = await call('FT.DROPINDEX', name);
  return reply instanceof Error && !NO_SUCH_INDEX.test(reply.message) && !lacksSearch(reply) ? reply : undefined;
}

export function lacksSearch({ message }: Error): boolean {
  return UNKNOWN_COMMAND.test(message);
}

/** Returns the error with which a node would refuse the definition. */
export function definitionOf(args: IndexArguments): IndexDefinition | Error {
  try {
    return parseDefinition(args);
  } catch (error) {
    if (error instanceof SearchError) return error;
    throw error;
  }
}

/** The command that creates the index, as it is typed at the prompt of `redis-cli`. */
export function creatingCommand(args: IndexArguments): string {
  return ['FT.CREATE', ...args.map((word) => (PLAIN_WORD.test(`${word}`) ? `${word}` : quoted(word)))].join(' ');
}

function countIn(info: NodeReply): number {
  return Number(INDEX_COUNT.exec(String(info))?.[1] ?? 0);
}

/** A file of RediSearch spells out the defaults that the application has omitted. */
function isEquivalent(one: IndexDefinition, other: IndexDefinition | Error): boolean {
  const meaningOf = ({ type, prefixes, stopWords, fields }: IndexDefinition): unknown => [
    type,
    new Set(prefixes),
    stopWords,
    fields.map((field) => ({ ...field, selector: field.selector.identifier })),
  ];
  return !(other instanceof Error) && isDeepStrictEqual(meaningOf(one), meaningOf(other));
}
