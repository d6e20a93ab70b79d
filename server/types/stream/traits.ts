import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'stream',
  title: 'streams',
  differences: 'See [streams](#streams)',
};

export const events: TypeEvents = {
  letter: 't',
  causes: {
    xadd: 'xadd',
    xdel: 'xdel xdelex xackdel',
    xsetid: 'xsetid',
    'xgroup-create': 'xgroup-create',
    'xgroup-setid': 'xgroup-setid',
    'xgroup-destroy': 'xgroup-destroy',
    'xgroup-delconsumer': 'xgroup-delconsumer',
  },
};
