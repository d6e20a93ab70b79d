/** Paginated reads of a collection's elements. */

import { JSON_TYPE } from '../../cluster/versioning/json-type.js';
import type { NodeReply } from '../client/node-client.js';
import { INDEX_MAX } from '../datatypes/array-names.js';
import { parseJson, printJson } from '../datatypes/json/text.js';
import { isContainer } from '../datatypes/json/value.js';
import type { ElementPage } from './api-types.js';
import { HttpError } from './http-error.js';
import type { InProcessClient } from './in-process-client.js';
import { PAGE_SIZE } from './limits.js';
import { bytesOf, excerptOf, listOf, pairsOf, textOf } from './replies.js';

interface Page {
  readonly rows: readonly (readonly NodeReply[])[];
  readonly cursor: string;
}

type Read = (client: InProcessClient, key: Buffer, cursor: string) => Promise<Page>;

interface TypeRow {
  /** The command that returns the element count. */
  readonly length?: string;
  readonly columns: readonly string[];
  readonly read: Read;
}

const TYPES = new Map<string, TypeRow>([
  ['hash', { length: 'HLEN', columns: ['field', 'value'], read: byScan('HSCAN', pairsOf) }],
  ['set', { length: 'SCARD', columns: ['member'], read: byScan('SSCAN', singles) }],
  ['list', { length: 'LLEN', columns: ['index', 'element'], read: byRank('LRANGE', singles) }],
  ['zset', { length: 'ZCARD', columns: ['rank', 'member', 'score'], read: byRank('ZRANGE', pairsOf, 'WITHSCORES') }],
  ['stream', { length: 'XLEN', columns: ['id', 'field', 'value'], read: entries }],
  ['array', { length: 'ARCOUNT', columns: ['index', 'value'], read: indexed }],
  [JSON_TYPE, { columns: ['path', 'value'], read: members }],
]);

/** Returns the element count, or null if the type has none. */
export async function lengthOf(client: InProcessClient, key: Buffer, type: string): Promise<number | null> {
  const command = TYPES.get(type)?.length;
  return command === undefined ? null : Number(await client.call(command, key));
}

export async function elementPage(
  client: InProcessClient,
  key: Buffer,
  type: string,
  from: string,
): Promise<ElementPage> {
  const row = TYPES.get(type);
  if (row === undefined) throw new HttpError(400, 'A key of this type has no elements.');
  const { rows, cursor } = await row.read(client, key, from);
  return { columns: row.columns, rows: rows.map((cells) => cells.map((cell) => excerptOf(cell))), cursor };
}

function singles(reply: NodeReply | undefined): NodeReply[][] {
  return listOf(reply).map((element) => [element]);
}

function byScan(command: string, rowsOf: typeof singles): Read {
  return async (client, key, cursor) => {
    const [next, elements] = listOf(await client.call(command, key, cursor || '0', 'COUNT', String(PAGE_SIZE)));
    return { rows: rowsOf(elements), cursor: textOf(next) === '0' ? '' : textOf(next) };
  };
}

/** Pages by index. Fetches one extra element to detect whether there is a next page. */
function byRank(command: string, rowsOf: typeof singles, ...options: string[]): Read {
  return async (client, key, cursor) => {
    const first = Number(cursor);
    const rows = rowsOf(await client.call(command, key, String(first), String(first + PAGE_SIZE), ...options));
    return {
      rows: rows.slice(0, PAGE_SIZE).map((cells, at) => [first + at, ...cells]),
      cursor: rows.length > PAGE_SIZE ? String(first + PAGE_SIZE) : '',
    };
  };
}

/** Reads stream entries, newest first, with one row per field. */
async function entries(client: InProcessClient, key: Buffer, cursor: string): Promise<Page> {
  const read = listOf(await client.call('XREVRANGE', key, cursor || '+', '-', 'COUNT', String(PAGE_SIZE + 1)));
  const rows = read
    .slice(0, PAGE_SIZE)
    .map(listOf)
    .flatMap(([id, fields]) => pairsOf(fields).map((pair, at) => [at === 0 ? bytesOf(id) : null, ...pair]));
  return { rows, cursor: textOf(listOf(read[PAGE_SIZE])[0]) };
}

async function indexed(client: InProcessClient, key: Buffer, cursor: string): Promise<Page> {
  const read = await client.call('ARSCAN', key, cursor || '0', String(INDEX_MAX), 'LIMIT', String(PAGE_SIZE + 1));
  const rows = listOf(read).map(listOf);
  return { rows: rows.slice(0, PAGE_SIZE), cursor: textOf(rows[PAGE_SIZE]?.[0]) };
}

/** Reads a JSON document, with one row for each member or item of its root. */
async function members(client: InProcessClient, key: Buffer, cursor: string): Promise<Page> {
  const text = await client.call('JSON.GET', key);
  if (!Buffer.isBuffer(text)) return { rows: [], cursor: '' };
  const root = parseJson(text);
  if (!isContainer(root) || root.values.length === 0) return { rows: [[Buffer.from('$'), text]], cursor: '' };
  const first = Number(cursor);
  const pathOf = (at: number): Buffer => Buffer.from(`$[${JSON.stringify(root.names?.[at] ?? at)}]`);
  return {
    rows: root.values.slice(first, first + PAGE_SIZE).map((value, at) => [pathOf(first + at), printJson(value)]),
    cursor: first + PAGE_SIZE < root.values.length ? String(first + PAGE_SIZE) : '',
  };
}
