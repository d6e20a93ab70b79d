/**
 * Creates and drops search indexes at the target. A Redis 8 cluster passes these commands on to all masters, but other
 * clusters do not, so each master gets them. Both functions reject with `Refused`.
 */
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { creatingCommand, dropIndex, INDEX_EXISTS, lacksSearch } from '../import-export/search-indexes.js';
import { Refused } from './errors.js';
import type { RedisTarget } from './target.js';

export async function createAtMasters(target: RedisTarget, args: IndexArguments): Promise<void> {
  for (const call of await target.masterCalls()) {
    const reply = await call('FT.CREATE', ...args);
    if (!(reply instanceof Error) || INDEX_EXISTS.test(reply.message)) continue;
    const reason = lacksSearch(reply) ? 'has no search module' : `refuses it: ${reply.message}`;
    throw new Refused(`the target ${reason} (${creatingCommand(args)})`);
  }
}

export async function dropAtMasters(target: RedisTarget, name: Buffer): Promise<void> {
  for (const call of await target.masterCalls()) {
    const error = await dropIndex(call, name);
    if (error !== undefined) throw new Refused(`the target refuses to drop its index of that name: ${error.message}`);
  }
}
