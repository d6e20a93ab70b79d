/** A sketch does not store its items, so the console shows its size and total. */
import type { KeyType } from '../view/key-type.js';
import { SKETCH_TYPE } from './sketch.js';

export const view: KeyType = {
  form: {
    name: SKETCH_TYPE,
    title: 'Count-min sketch',
    element: 'item',
    creates: [
      { name: 'width', kind: 'line', initial: '2000' },
      { name: 'depth', kind: 'line', initial: '5' },
    ],
    adds: [
      { name: 'item', kind: 'text' },
      { name: 'increment', kind: 'line', initial: '1' },
    ],
    edits: [],
  },
  writer: 'CMS.INCRBY',
  properties: ({ client, key }) => client.call('CMS.INFO', key),
  create: async ({ key }, values) => [['CMS.INITBYDIM', key, ...values]],
  add: async ({ key }, values) => [['CMS.INCRBY', key, ...values]],
};
