/** `CMS.INITBYDIM`, `CMS.INITBYPROB` and `CMS.INFO`. As in RedisBloom, the key is checked before the arguments. */
import { parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { PAGES } from '../../../datatypes/needed-elements.js';
import { parseDouble } from '../../../datatypes/parse-double.js';
import { type Dimensions, dimensionsFor, exceededLimit } from '../dimensions.js';
import { Layout } from '../elements.js';
import { SKETCH, type Sketch } from '../sketch.js';
import { described, NO_SKETCH } from './described.js';

const EXISTS = 'CMS: key already exists';

type Parse = (first: Buffer, second: Buffer) => Dimensions | string;

const byDimensions: Parse = (...words) => {
  const [width, depth] = words.map((word) => Number(parseInt64(word) ?? 0));
  if (width < 1) return 'CMS: invalid width';
  return depth < 1 ? 'CMS: invalid depth' : { width, depth };
};

const byProbability: Parse = (...words) => {
  const [error, probability] = words.map((word) => parseDouble(word) ?? 0);
  if (error <= 0 || error >= 1) return 'CMS: invalid overestimation value';
  return probability <= 0 || probability >= 1 ? 'CMS: invalid prob value' : dimensionsFor(error, probability);
};

function creating(parse: Parse): Omit<KeyFunction<Sketch>, 'type'> {
  return {
    needs: PAGES,
    wrongType: EXISTS,
    run(sketch, { args, out }) {
      if (sketch.layout() !== undefined) return EXISTS;
      const size = parse(args[2], args[3]);
      if (typeof size === 'string') return size;
      if (size.depth < 1 || size.width * size.depth >= 2 ** 63) return 'CMS: invalid init arguments';
      const limit = exceededLimit(size);
      if (limit !== undefined) return `CMS: Insufficient memory to create the key: ${limit}`;
      sketch.addToTotal(new Layout(size), 0n);
      return void out.ok();
    },
  };
}

const CREATION = { arity: 4, access: 'write', speed: 'fast', complexity: 'O(1)' } as const;

export const sizeCommands: readonly CommandRow[] = [
  onKey(SKETCH, {
    ...described({
      ...CREATION,
      name: 'cms.initbydim',
      syntax: 'key:key width:integer depth:integer',
      summary: 'Create a count-min sketch of a given width and depth',
    }),
    ...creating(byDimensions),
  }),
  onKey(SKETCH, {
    ...described({
      ...CREATION,
      name: 'cms.initbyprob',
      syntax: 'key:key error:double probability:double',
      summary: 'Create a count-min sketch that exceeds an error only with a given probability',
    }),
    ...creating(byProbability),
  }),
  onKey(SKETCH, {
    ...described({
      name: 'cms.info',
      arity: 2,
      access: 'read',
      speed: 'fast',
      syntax: 'key:key',
      summary: 'Get the width, depth and total count of a count-min sketch',
      complexity: 'O(1)',
    }),
    needs: PAGES,
    run(sketch, { out }) {
      const layout = sketch.layout();
      if (layout === undefined) return NO_SKETCH;
      const fields = { width: layout.width, depth: layout.depth, count: BigInt.asIntN(64, sketch.total(layout)) };
      out.map(3);
      for (const [name, value] of Object.entries(fields)) {
        out.simple(name);
        out.integer(value);
      }
      return undefined;
    },
  }),
];
