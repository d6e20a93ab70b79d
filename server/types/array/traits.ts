import type { CommandFamily, TypeEvents } from '../command-traits.js';

export const family: CommandFamily = {
  group: 'array',
  title: 'arrays',
  differences: 'See [arrays](#arrays)',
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
