/** Looks up the commands that Redis has in modules. Names are in lower case. */
import type { RedisModule } from './command-traits.js';
import { TYPE_MODULES } from './table.js';

export const REDIS_MODULES: readonly RedisModule[] = TYPE_MODULES.flatMap(({ redisModule }) => redisModule ?? []);

export function moduleOfCommand(name: string): RedisModule | undefined {
  return REDIS_MODULES.find(({ prefix }) => name.startsWith(prefix));
}
