/** `ARINFO`. */

import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { capacityOf, type Layout, layoutOf, SLICE_SIZE, total, windowOf } from '../memory.js';
import { INDEX_MAX } from '../names.js';
import { ARRAY } from '../sparse-array.js';
import { writeIndex } from './indexes.js';

function averagesOf({ dense, sparse }: Layout): readonly (readonly [name: string, value: number])[] {
  const slots = total(dense, windowOf);
  return [
    ['avg-dense-size', slots / Math.max(1, dense.length)],
    ['avg-dense-fill', total(dense, ({ count }) => count) / Math.max(1, slots)],
    ['avg-sparse-size', total(sparse, capacityOf) / Math.max(1, sparse.length)],
  ];
}

export const arrayInfoCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arinfo',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Get the length and cursor of an array, and the memory layout it would have in Redis',
    parse: (args) => args.length > 2 && ((args.length === 3 && keyword(args[2]) === 'FULL') || fail(SYNTAX_ERROR)),
    *run(array, isFull, { out }) {
      const { size, length, next } = array;
      if (size === 0) return 'ERR no such key';
      const layout = yield* layoutOf(array.between(0n, INDEX_MAX));
      const { dense, sparse, directory, blocks } = layout;
      const counts = Object.entries({
        ...{ count: size, len: length, 'next-insert-index': next > INDEX_MAX ? 0 : next },
        ...{ slices: dense.length + sparse.length, 'directory-size': directory, 'super-dir-entries': blocks },
        'slice-size': SLICE_SIZE,
        ...(isFull && { 'dense-slices': dense.length, 'sparse-slices': sparse.length }),
      });
      const averages = isFull ? averagesOf(layout) : [];
      out.map(counts.length + averages.length);
      for (const [name, count] of counts) {
        out.bulkText(name);
        writeIndex(out, BigInt(count));
      }
      for (const [name, average] of averages) {
        out.bulkText(name);
        out.decimal(`${average}`);
      }
      return undefined;
    },
  }),
];
