/**
 * RedisBloom's encoding of a sketch, version 0.
 *
 * ```
 *   width | depth | total | a string of width × depth cells, each u32 little-endian
 * ```
 */
import { moduleCodec } from '../../datatypes/rdb/module-codec.js';
import { MalformedData, UnsupportedValue } from '../../datatypes/rdb/rdb-reader.js';
import { SparseString } from '../../datatypes/rdb/sparse-string.js';
import { exceededLimit, isLarger } from './dimensions.js';
import { countIn, dimensionsOf, isTotal, Layout, totalIn } from './elements.js';
import { SKETCH_TYPE } from './sketch.js';

const CELL_BYTES = 4;
/** Smaller than any sketch. */
const NO_LAYOUT = new Layout({ width: 0, depth: 0 });

export const rdb = moduleCodec({
  name: SKETCH_TYPE,
  versions: [0],
  plural: 'count-min sketches',
  module: 'RedisBloom',
  *read(parts) {
    const [width, depth, total] = [parts.unsigned(), parts.unsigned(), parts.long()];
    if (width < 1 || depth < 1) throw new MalformedData('a count-min sketch has no cells');
    const limit = exceededLimit({ width, depth });
    if (limit !== undefined) throw new UnsupportedValue(`a count-min sketch is too large: ${limit}`);
    const layout = new Layout({ width, depth });
    yield layout.total(total);
    yield* parts.sparse(width * depth * CELL_BYTES, CELL_BYTES, (offset, bytes) =>
      layout.cell(offset / CELL_BYTES, bytes.readUInt32LE()),
    );
  },
  encoder() {
    const cells = new SparseString();
    let layout = NO_LAYOUT;
    let total = 0n;
    return {
      survey(element) {
        // The totals come first. Cells supply the size only if a concurrent deletion has left no total.
        if ((isTotal(element) || layout === NO_LAYOUT) && isLarger(dimensionsOf(element), layout)) {
          layout = new Layout(dimensionsOf(element));
          total = isTotal(element) ? totalIn(element.value) : 0n;
        }
        const index = layout.indexOf(element);
        if (index !== undefined) cells.survey(index * CELL_BYTES, CELL_BYTES);
      },
      begin(to) {
        for (const value of [layout.width, layout.depth, total]) to.unsigned(value);
        cells.begin(to, layout.width * layout.depth * CELL_BYTES);
      },
      write(to, element) {
        const index = layout.indexOf(element);
        if (index === undefined) return;
        const bytes = Buffer.allocUnsafe(CELL_BYTES);
        bytes.writeUInt32LE(countIn(element.value));
        cells.write(to, index * CELL_BYTES, bytes);
      },
      end: (to) => cells.end(to),
    };
  },
});
