import type { CommandFamily, RedisModule } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'bf',
  title: 'Bloom filters',
  differences: '[As in Redis 8.8](sketches.md), without `BF.DEBUG`. [Concurrent additions merge](sketches.md#merging)',
};

export const redisModule: RedisModule = {
  name: 'bf',
  version: 80800,
  prefix: 'bf.',
  reads: 'bf.exists bf.mexists bf.info bf.card bf.scandump',
  replayed: 'bf.reserve bf.add bf.madd bf.insert bf.loadchunk',
};
