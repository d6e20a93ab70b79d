import type { NodeReply } from '../../protocol/resp/node-reply.js';
import type { Input } from '../view/forms.js';
import { HttpError } from '../view/http-error.js';
import type { KeyType, Row, Values } from '../view/key-type.js';
import { PAGE_SIZE } from '../view/limits.js';
import { bytesOf, listOf, pairsOf, textOf } from '../view/replies.js';

const ENTRY: readonly Input[] = [
  { name: 'ID', kind: 'line', initial: '*' },
  { name: 'field', kind: 'line', repeats: true },
  { name: 'value', kind: 'text', repeats: true },
];

const add: KeyType['create'] = async ({ key }, values) => {
  // `XADD` would take a word such as `MAXLEN` as an option.
  if (!/^[\d*-]+$/.test(String(values[0]))) throw new HttpError(400, 'The ID must be *, or a pair such as 1700-0.');
  return [['XADD', key, ...values]];
};

/** No command changes an entry. */
export const stream: KeyType = {
  form: { name: 'stream', title: 'Stream', element: 'entry', creates: ENTRY, adds: ENTRY, edits: [] },
  writer: 'XADD',
  length: 'XLEN',
  listing: {
    columns: ['id', 'field', 'value'],
    async page({ client, key }, cursor) {
      const read = listOf(await client.call('XREVRANGE', key, cursor || '+', '-', 'COUNT', String(PAGE_SIZE + 1)));
      return {
        rows: read.slice(0, PAGE_SIZE).map(valuesOf).flatMap(rowsOf),
        cursor: textOf(listOf(read[PAGE_SIZE])[0]),
      };
    },
  },
  read: async ({ client, key }, id) => listOf(await client.call('XRANGE', key, id, id, 'COUNT', '1')).map(valuesOf)[0],
  create: add,
  add,
  remove: ({ key }, id) => [['XDEL', key, id]],
};

function valuesOf(entry: NodeReply): Values {
  const [id, fields] = listOf(entry);
  return [id, ...listOf(fields)].map(bytesOf);
}

/** One row per field. */
function rowsOf(values: Values): Row[] {
  const [id, ...fields] = values;
  return pairsOf(fields).map((pair, at) =>
    at === 0 ? { cells: [id, ...pair], element: { id, values } } : { cells: [null, ...pair] },
  );
}
