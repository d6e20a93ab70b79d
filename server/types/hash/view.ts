import type { Command } from '../view/key-type.js';
import { namedElements, withName } from '../view/named-elements.js';
import { byScan } from '../view/pages.js';
import { listOf } from '../view/replies.js';

export const hash = namedElements({
  name: 'hash',
  title: 'Hash',
  element: 'field',
  inputs: [
    { name: 'field', kind: 'line' },
    { name: 'value', kind: 'text' },
  ],
  writer: 'HSET',
  remover: 'HDEL',
  length: 'HLEN',
  listing: { columns: ['field', 'value'], page: byScan('HSCAN', 2) },
  read: async ({ client, key }, field) => withName(field, await client.call('HGET', key, field)),
  async put({ client, key }, [field, value], replaced) {
    const set: Command = ['HSET', key, field, value];
    if (replaced === undefined) return [set];
    // `HSET` removes the field's own TTL.
    const expiryMs = Number(listOf(await client.call('HPEXPIRETIME', key, 'FIELDS', '1', replaced))[0]);
    if (expiryMs === -1) return [set];
    // A field that has just expired stays expired.
    return [set, ['HPEXPIREAT', key, String(Math.max(1, expiryMs)), 'FIELDS', '1', field]];
  },
});
