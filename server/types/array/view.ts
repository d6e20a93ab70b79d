import { PAGE_SIZE } from '../view/limits.js';
import { namedElements, withName } from '../view/named-elements.js';
import { namedRow } from '../view/pages.js';
import { bytesOf, listOf, textOf } from '../view/replies.js';
import { INDEX_MAX } from './names.js';

export const array = namedElements({
  name: 'array',
  title: 'Array',
  element: 'element',
  inputs: [
    { name: 'index', kind: 'line', initial: '0' },
    { name: 'value', kind: 'text' },
  ],
  writer: 'ARSET',
  remover: 'ARDEL',
  length: 'ARCOUNT',
  listing: {
    columns: ['index', 'value'],
    async page({ client, key }, cursor) {
      const read = await client.call('ARSCAN', key, cursor || '0', String(INDEX_MAX), 'LIMIT', String(PAGE_SIZE + 1));
      const elements = listOf(read).map((pair) => listOf(pair).map(bytesOf));
      const rows = elements.slice(0, PAGE_SIZE).map((values) => namedRow(values));
      return { rows, cursor: textOf(elements[PAGE_SIZE]?.[0]) };
    },
  },
  read: async ({ client, key }, index) => withName(index, await client.call('ARGET', key, index)),
});
