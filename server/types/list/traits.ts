import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'list',
  title: 'lists',
  differences: 'See [blocking commands](#blocking-commands)',
};

export const events: TypeEvents = {
  letter: 'l',
  causes: {
    lpush: 'lpush lpushx',
    rpush: 'rpush rpushx',
    lpop: 'lpop',
    rpop: 'rpop',
    lset: 'lset',
    linsert: 'linsert',
    lrem: 'lrem',
    ltrim: 'ltrim',
  },
};
