import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'set',
  title: 'sets',
  differences: '',
};

export const events: TypeEvents = {
  letter: 's',
  causes: {
    sadd: 'sadd',
    srem: 'srem',
    spop: 'spop',
    sinterstore: 'sinterstore',
    sunionstore: 'sunionstore',
    sdiffstore: 'sdiffstore',
  },
};
