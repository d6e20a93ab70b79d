import { PAGE_SIZE } from '../types/view/limits.js';
import { bytesOf, listOf, textOf } from '../types/view/replies.js';
import type { KeyPage } from './api-types.js';
import type { InProcessClient } from './in-process-client.js';
import { SCAN_COUNT_MAX, SCANS_MAX, SIBLING_SCANS_MAX } from './limits.js';

/** Returns a page of the keys that `scan` finds. When few keys match, a page can be empty without being the last. */
export async function keyPage(client: InProcessClient, pattern: Buffer, type: string, from: string): Promise<KeyPage> {
  const scansMax = type === 'siblings' ? SIBLING_SCANS_MAX : SCANS_MAX;
  const found: Buffer[] = [];
  let cursor = from;
  for (let scans = 0; scans < scansMax && found.length < PAGE_SIZE / 2; scans++) {
    const step = await scan(client, pattern, type, cursor, Math.min(SCAN_COUNT_MAX, PAGE_SIZE * 2 ** scans));
    found.push(...step.keys);
    cursor = step.cursor;
    if (cursor === '') break;
  }
  const typed = found.sort(Buffer.compare).map(async (key) => ({
    key: textOf(key),
    type: type || textOf(await client.call('TYPE', key)),
  }));
  return { keys: (await Promise.all(typed)).filter((key) => key.type !== 'none'), cursor };
}

/**
 * One step of a scan of the whole cluster, filtered by `type` if given. The type `siblings` selects strings that have
 * siblings. Unlike `SCAN`, it omits keys that the user may not access. The first and the last cursor are empty.
 */
export async function scan(
  client: InProcessClient,
  pattern: Buffer,
  type: string,
  cursor: string,
  count: number,
): Promise<{ keys: Buffer[]; cursor: string }> {
  const ofType = type === '' ? [] : ['TYPE', type];
  const options = ['COUNT', String(count), 'SCOPE', 'CLUSTER', ...(type === 'siblings' ? ['SIBLINGS'] : ofType)];
  const [next, keys] = listOf(await client.call('SCAN', cursor || '0', 'MATCH', pattern, ...options));
  return {
    keys: listOf(keys)
      .map(bytesOf)
      .filter((key) => client.canRun('TYPE', key)),
    cursor: textOf(next) === '0' ? '' : textOf(next),
  };
}
