import type { CommandFamily, RedisModule, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'json',
  title: 'JSON',
  differences: 'See [JSON](json.md)',
};

export const events: TypeEvents = {
  letter: 'd',
  causes: {
    'json.del': 'json.del json.forget',
    ...Object.fromEntries(
      'set mset merge clear toggle numincrby nummultby numpowby strappend arrappend arrinsert arrpop arrtrim'
        .split(' ')
        .map((name) => [`json.${name}`, `json.${name}`]),
    ),
  },
  replacesDel: 'json.del',
};

export const redisModule: RedisModule = {
  name: 'ReJSON',
  version: 80800,
  prefix: 'json.',
  reads: 'json.get json.type',
  keys: {
    'json.mget': (words) => words.slice(1, -1),
    'json.mset': (words) => words.filter((_, at) => at % 3 === 1),
    'json.debug': (words) => words.slice(2, 3),
  },
  // Their effect depends on how the source's module evaluates paths and numbers.
  replayed: '',
};
