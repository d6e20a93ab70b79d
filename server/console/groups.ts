import type { Group } from './api-fields.js';
import type { InsideClient } from './inside-client.js';
import { PAGE_SIZE } from './limits.js';
import { bytesOf, fieldsOf, listOf, textOf } from './replies.js';

/** The first groups of a stream. None if the key has become something else since it was listed. */
export async function groupsOf(client: InsideClient, db: number, key: Buffer): Promise<Group[]> {
  if (textOf(await client.ask('TYPE', key)) !== 'stream') return [];
  const groups = listOf(await client.ask('XINFO', 'GROUPS', key)).slice(0, PAGE_SIZE);
  const told = groups.map(fieldsOf).map(async ({ name, consumers, pending, lag }): Promise<Group> => {
    const [oldest] = pending === 0 ? [] : listOf(await client.ask('XPENDING', key, bytesOf(name), '-', '+', '1'));
    return {
      db,
      key: textOf(key),
      name: textOf(name),
      consumers: Number(consumers),
      pending: Number(pending),
      oldestPending: textOf(listOf(oldest)[0]) || null,
      lag: typeof lag === 'number' ? lag : null,
    };
  });
  return Promise.all(told);
}
