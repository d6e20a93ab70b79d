import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'array',
  title: 'arrays',
  differences: '[As in Redis 8.8](#arrays). [Concurrent changes merge](conflicts.md)',
};

export const events: TypeEvents = {
  letter: 'a',
  causes: {
    arset: 'arset',
    armset: 'armset',
    ardel: 'ardel',
    ardelrange: 'ardelrange',
    arinsert: 'arinsert',
    arring: 'arring',
    arseek: 'arseek',
  },
};
