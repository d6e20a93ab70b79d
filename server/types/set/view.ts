import { namedElements } from '../view/named-elements.js';
import { byScan } from '../view/pages.js';

export const set = namedElements({
  name: 'set',
  title: 'Set',
  element: 'member',
  inputs: [{ name: 'member', kind: 'text' }],
  writer: 'SADD',
  remover: 'SREM',
  length: 'SCARD',
  listing: { columns: ['member'], page: byScan('SSCAN', 1) },
  read: async ({ client, key }, member) => ((await client.call('SISMEMBER', key, member)) === 1 ? [member] : undefined),
});
