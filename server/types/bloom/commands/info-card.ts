/** The commands that describe a filter. They read no page. */
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { wrongArity } from '../../../commands/command-error.js';
import { onKey } from '../../../commands/on-key.js';
import { BLOOM } from '../filter.js';
import { type Chain, sumOf } from '../layer.js';
import { chainOf } from '../names.js';
import { described, NOT_FOUND } from './bloom-row.js';

/** The sizes of RedisBloom's structures, which it includes in `Size`. */
const FILTER_BYTES = 32;
const LAYER_BYTES = 64;
const READS_HEAD = { complexity: 'O(L) for L layers', isWrite: false, isFast: true } as const;

const itemsIn = ({ layers }: Chain): number => sumOf(layers, ({ items }) => items);

const FIELDS: readonly (readonly [option: string, title: string, value: (chain: Chain) => number | undefined])[] = [
  ['CAPACITY', 'Capacity', ({ layers }) => sumOf(layers, ({ capacity }) => capacity)],
  ['SIZE', 'Size', ({ layers }) => FILTER_BYTES + sumOf(layers, ({ bits }) => LAYER_BYTES + bits / 8)],
  ['FILTERS', 'Number of filters', ({ layers }) => layers.length],
  ['ITEMS', 'Number of items inserted', itemsIn],
  ['EXPANSION', 'Expansion rate', ({ isScaling, expansion }) => (isScaling ? expansion : undefined)],
];

export const infoCommands: readonly CommandRow[] = [
  onKey(BLOOM, {
    ...described({
      ...READS_HEAD,
      name: 'bf.info',
      summary: 'Get the capacity, size, layers, items and expansion of a Bloom filter',
      arity: -2,
      syntax: `single_value:oneof?(${FIELDS.map(([option]) => `${option.toLowerCase()}:pure-token=${option}`).join(' ')})`,
    }),
    check: (args) => (args.length > 3 ? wrongArity('bf.info') : undefined),
    run(elements, { args, out }) {
      const chain = chainOf(elements.head());
      if (chain === undefined) return NOT_FOUND;
      const fields = args.length === 2 ? FIELDS : FIELDS.filter(([option]) => option === keyword(args[2]));
      if (fields.length === 0) return 'Invalid information value';
      const hasTitles = args.length === 2 || out.resp === 3;
      if (hasTitles) out.map(fields.length);
      else out.array(1);
      for (const [, title, read] of fields) {
        const value = read(chain);
        if (hasTitles) out.simple(title);
        if (value === undefined) out.nullBulk();
        else out.integer(value);
      }
      return undefined;
    },
  }),
  onKey(BLOOM, {
    ...described({
      ...READS_HEAD,
      name: 'bf.card',
      summary: 'Count the items that were new when they were added to a Bloom filter',
      arity: 2,
      syntax: '',
    }),
    run(elements, { out }) {
      const chain = chainOf(elements.head());
      return void out.integer(chain === undefined ? 0 : itemsIn(chain));
    },
  }),
];
