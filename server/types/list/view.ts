import { randomUUID } from 'node:crypto';
import type { Input } from '../view/forms.js';
import type { KeyType } from '../view/key-type.js';
import { byRank } from '../view/pages.js';

const ELEMENT: Input = { name: 'element', kind: 'text' };
const END: Input = { name: 'end', kind: 'choice', choices: ['tail', 'head'], initial: 'tail' };

export const list: KeyType = {
  form: {
    name: 'list',
    title: 'List',
    element: 'element',
    position: 'index',
    creates: [ELEMENT],
    adds: [ELEMENT, END],
    edits: [ELEMENT],
  },
  writer: 'LSET',
  length: 'LLEN',
  listing: {
    columns: ['index', 'element'],
    page: byRank(['LRANGE'], 1, (values, index) => ({
      cells: [index, ...values],
      element: { id: Buffer.from(String(index)), values },
    })),
  },
  async read({ client, key }, index) {
    const element = await client.call('LINDEX', key, index);
    return Buffer.isBuffer(element) ? [element] : undefined;
  },
  canShift: () => true,
  create: async ({ key }, [element]) => [['RPUSH', key, element]],
  add: async ({ key }, [element, end]) => [[String(end) === 'head' ? 'LPUSH' : 'RPUSH', key, element]],
  edit: async ({ key }, [element], index) => [['LSET', key, index, element]],
  remove({ key }, index) {
    // No command removes by index, and the element may have duplicates.
    const marker = `deleted ${randomUUID()}`;
    return [
      ['LSET', key, index, marker],
      ['LREM', key, '1', marker],
    ];
  },
};
