import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'hash',
  title: 'hashes',
  differences: '',
};

export const events: TypeEvents = {
  letter: 'h',
  causes: {
    hset: 'hset hmset hsetnx hsetex',
    hincrby: 'hincrby',
    hincrbyfloat: 'hincrbyfloat',
    hdel: 'hdel hgetdel',
    hexpire: 'hexpire hpexpire hexpireat hpexpireat',
    hpersist: 'hpersist',
  },
};
