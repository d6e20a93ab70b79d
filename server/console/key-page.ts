import type { KeyPage } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';
import { PAGE_SIZE, SCAN_COUNT_MAX, SCANS_MAX, SIBLING_SCANS_MAX } from './limits.js';
import { bytesOf, listOf, textOf } from './replies.js';

/**
 * Returns a page of keys that start with `prefix`, filtered by `type` if given. When few keys match, a page can be
 * empty without being the last. Unlike `SCAN`, omits keys that the user may not access.
 * The type `siblings` selects the whole cluster's strings that have siblings.
 */
export async function keyPage(client: InProcessClient, prefix: Buffer, type: string, from: string): Promise<KeyPage> {
  const pattern = Buffer.from(`${textOf(prefix).replaceAll(/[\\*?[\]]/g, '\\$&')}*`, 'latin1');
  const ofType = type === '' ? [] : ['TYPE', type];
  const [filter, scansMax] =
    type === 'siblings' ? [['SCOPE', 'CLUSTER', 'SIBLINGS'], SIBLING_SCANS_MAX] : [ofType, SCANS_MAX];
  const found: Buffer[] = [];
  let cursor = from || '0';
  for (let scans = 0; scans < scansMax && found.length < PAGE_SIZE / 2; scans++) {
    const count = String(Math.min(SCAN_COUNT_MAX, PAGE_SIZE * 2 ** scans));
    const [next, keys] = listOf(await client.call('SCAN', cursor, 'MATCH', pattern, 'COUNT', count, ...filter));
    found.push(...listOf(keys).flatMap((key) => (client.canRun('TYPE', bytesOf(key)) ? [bytesOf(key)] : [])));
    cursor = textOf(next);
    if (cursor === '0') break;
  }
  const typed = found.sort(Buffer.compare).map(async (key) => ({
    key: textOf(key),
    type: type || textOf(await client.call('TYPE', key)),
  }));
  const keys = (await Promise.all(typed)).filter((key) => key.type !== 'none');
  return { keys, cursor: cursor === '0' ? '' : cursor };
}
