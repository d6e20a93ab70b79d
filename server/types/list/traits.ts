import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'list',
  title: 'lists',
  differences:
    '[Blocked clients are served in arrival order](#blocking-commands), across all nodes. [Concurrent changes merge](conflicts.md)',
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
