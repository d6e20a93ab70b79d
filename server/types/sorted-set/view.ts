import { parseDouble } from '../../datatypes/parse-double.js';
import { HttpError } from '../view/http-error.js';
import { namedElements, withName } from '../view/named-elements.js';
import { byRank, namedRow } from '../view/pages.js';

export const sortedSet = namedElements({
  name: 'zset',
  title: 'Sorted set',
  element: 'member',
  inputs: [
    { name: 'member', kind: 'text' },
    { name: 'score', kind: 'line', initial: '0' },
  ],
  writer: 'ZADD',
  remover: 'ZREM',
  length: 'ZCARD',
  listing: {
    columns: ['rank', 'member', 'score'],
    page: byRank(['ZRANGE', 'WITHSCORES'], 2, (values, rank) => namedRow(values, [rank, ...values])),
  },
  read: async ({ client, key }, member) => withName(member, await client.call('ZSCORE', key, member)),
  async put({ key }, [member, score]) {
    if (parseDouble(score) === undefined) throw new HttpError(400, 'The score must be a number.');
    return [['ZADD', key, score, member]];
  },
});
