import { PAGE_SIZE } from '../types/view/limits.js';
import { bytesOf, fieldsOf, listOf, textOf } from '../types/view/replies.js';
import type { Group } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';

/** Returns up to `PAGE_SIZE` consumer groups of a stream, or none if the key is no longer a stream. */
export async function groupsOf(client: InProcessClient, db: number, key: Buffer): Promise<Group[]> {
  if (textOf(await client.call('TYPE', key)) !== 'stream') return [];
  const groups = listOf(await client.call('XINFO', 'GROUPS', key)).slice(0, PAGE_SIZE);
  const details = groups.map(fieldsOf).map(async ({ name, consumers, pending, lag }): Promise<Group> => {
    const [oldest] = pending === 0 ? [] : listOf(await client.call('XPENDING', key, bytesOf(name), '-', '+', '1'));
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
  return Promise.all(details);
}
