/** The two ways in which several types read a page of elements. */
import type { NodeReply } from '../../protocol/resp/node-reply.js';
import type { OpenKey, Page, Row, Values } from './key-type.js';
import { PAGE_SIZE } from './limits.js';
import { bytesOf, listOf, textOf } from './replies.js';

/** The row of an element whose first value is its id. */
export function namedRow(values: Values, cells: readonly NodeReply[] = values): Row {
  return { cells, element: { id: values[0], values } };
}

/** `width` is the number of values of one element. */
export function byScan(command: string, width: number) {
  return async ({ client, key }: OpenKey, cursor: string): Promise<Page> => {
    const [next, elements] = listOf(await client.call(command, key, cursor || '0', 'COUNT', String(PAGE_SIZE)));
    const rows = elementsOf(elements, width).map((values) => namedRow(values));
    return { rows, cursor: textOf(next) === '0' ? '' : textOf(next) };
  };
}

/** Fetches one extra element to detect whether there is a next page. */
export function byRank(
  [command, ...options]: readonly string[],
  width: number,
  rowOf: (values: Values, rank: number) => Row,
) {
  return async ({ client, key }: OpenKey, cursor: string): Promise<Page> => {
    const first = Number(cursor);
    const read = elementsOf(
      await client.call(command, key, String(first), String(first + PAGE_SIZE), ...options),
      width,
    );
    return {
      rows: read.slice(0, PAGE_SIZE).map((values, at) => rowOf(values, first + at)),
      cursor: read.length > PAGE_SIZE ? String(first + PAGE_SIZE) : '',
    };
  };
}

function elementsOf(reply: NodeReply | undefined, width: number): Values[] {
  const all = listOf(reply).map(bytesOf);
  return Array.from({ length: all.length / width }, (_, at) => all.slice(at * width, (at + 1) * width));
}
