import type { CommandFamily, RedisModule } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'cms',
  title: 'count-min sketches',
  differences: 'See [sketches](sketches.md)',
};

export const redisModule: RedisModule = {
  name: 'bf',
  version: 80800,
  prefix: 'cms.',
  reads: 'cms.query cms.info',
  keys: { 'cms.merge': (words) => [words[1], ...words.slice(3, 3 + Number(words[2]))] },
  // The depth of `CMS.INITBYPROB` depends on the source's logarithm.
  replayed: 'cms.initbydim cms.incrby cms.merge',
};
