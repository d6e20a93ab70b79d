import type { CommandFamily, RedisModule } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'bf',
  title: 'Bloom filters',
  differences: 'See [sketches](sketches.md). `BF.DEBUG` is missing',
};

export const redisModule: RedisModule = {
  name: 'bf',
  version: 80800,
  prefix: 'bf.',
  reads: 'bf.exists bf.mexists bf.info bf.card bf.scandump',
  replayed: 'bf.reserve bf.add bf.madd bf.insert bf.loadchunk',
};
