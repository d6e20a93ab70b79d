/** A filter cannot list its items, so the console shows its properties. */
import { BLOOM_TYPE } from '../../../cluster/types/bloom.js';
import type { KeyType } from '../view/key-type.js';
import { DEFAULT_RESERVATION } from './layer.js';

export const view: KeyType = {
  form: {
    name: BLOOM_TYPE,
    title: 'Bloom filter',
    element: 'item',
    creates: [
      { name: 'error rate', kind: 'line', initial: String(DEFAULT_RESERVATION.errorRate) },
      { name: 'capacity', kind: 'line', initial: String(DEFAULT_RESERVATION.capacity) },
    ],
    adds: [{ name: 'item', kind: 'text' }],
    edits: [],
  },
  writer: 'BF.ADD',
  length: 'BF.CARD',
  properties: ({ client, key }) => client.call('BF.INFO', key),
  create: async ({ key }, [errorRate, capacity]) => [['BF.RESERVE', key, errorRate, capacity]],
  add: async ({ key }, [item]) => [['BF.ADD', key, item]],
};
