import type { KeyPage } from './api-fields.js';
import type { InsideClient } from './inside-client.js';
import { PAGE_SIZE, SCAN_COUNT_MAX, SCANS_MAX } from './limits.js';
import { bytesOf, listOf, textOf } from './replies.js';

/**
 * Some keys that begin with `prefix`, of one type unless that is empty. Where few match, a page may be empty and still have a next one.
 * Unlike `SCAN` it names only keys that the user may look at.
 */
export async function keyPage(client: InsideClient, prefix: Buffer, type: string, from: string): Promise<KeyPage> {
  const pattern = Buffer.from(`${textOf(prefix).replaceAll(/[\\*?[\]]/g, '\\$&')}*`, 'latin1');
  const ofType = type === '' ? [] : ['TYPE', type];
  const found: Buffer[] = [];
  let cursor = from || '0';
  for (let scans = 0; scans < SCANS_MAX && found.length < PAGE_SIZE / 2; scans++) {
    const count = String(Math.min(SCAN_COUNT_MAX, PAGE_SIZE * 2 ** scans));
    const [next, keys] = listOf(await client.ask('SCAN', cursor, 'MATCH', pattern, 'COUNT', count, ...ofType));
    found.push(...listOf(keys).flatMap((key) => (client.may('TYPE', bytesOf(key)) ? [bytesOf(key)] : [])));
    cursor = textOf(next);
    if (cursor === '0') break;
  }
  const typed = found.sort(Buffer.compare).map(async (key) => ({
    key: textOf(key),
    type: type || textOf(await client.ask('TYPE', key)),
  }));
  const keys = (await Promise.all(typed)).filter((key) => key.type !== 'none');
  return { keys, cursor: cursor === '0' ? '' : cursor };
}
