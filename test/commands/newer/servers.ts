import type { NewerFamily } from './newer-family.js';

/** Cases for server-level commands (`WAITAOF`). */
export const serverFamilies: readonly NewerFamily[] = [
  {
    name: 'waiting for disks',
    like: ['redis', 'valkey'],
    cases: [
      ['WAITAOF', 'WAITAOF 0 0', 'WAITAOF 0 0 0 0'],
      [
        ...['a 0 0', '2 0 0', '-1 0 0', '0 -1 0', '0 a 0', '0 0 a', '0 0 -1', '2 a -1', '0 a -1'].map(
          (numbers) => `WAITAOF ${numbers}`,
        ),
      ],
    ],
  },
];
