/** HOT PATH. A count-min sketch: `depth` rows of `width` cells, of which an item has one in each row. */
import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import { DECIMALS } from '../../../cluster/types/arithmetic.js';
import { collectionType } from '../../datatypes/key-type.js';
import { Paged } from '../../datatypes/paged.js';
import { type Dimensions, isLarger } from './dimensions.js';
import { canDecode, countIn, dimensionsOf, Layout, totalIn } from './elements.js';
import { murmur2 } from './murmur2.js';

export const SKETCH_TYPE = 'CMSk-TYPE';

export class Sketch extends Paged {
  /** Undefined if the key is missing. Of sketches that were created concurrently, only the largest is visible. */
  layout(): Layout | undefined {
    let largest: Dimensions | undefined;
    for (const total of this.head()) {
      const size = dimensionsOf(total);
      if (largest === undefined || isLarger(size, largest)) largest = size;
    }
    return largest && new Layout(largest);
  }

  total({ totalName }: Layout): bigint {
    return totalIn(this.get(totalName)?.value);
  }

  /** Also creates the sketch. An assignment would replace the total of a concurrent `RESTORE`. */
  addToTotal({ totalName }: Layout, by: bigint): void {
    this.#add(totalName, `${by}`);
  }

  /** Adds to the item's cell in one row, and returns its new count. An increment of 0 only reads. */
  addToCell(layout: Layout, item: Buffer, row: number, by: number): number {
    const name = layout.cellName(row * layout.width + (murmur2(item, row) % layout.width));
    return countIn(by === 0 ? this.get(name)?.value : this.#add(name, `${by}`));
  }

  #add(name: string, by: string): Buffer {
    const held = this.get(name)?.value;
    const sum = bytesOfText(held === undefined ? by : DECIMALS.add(binaryText(held), by));
    this.increase(name, sum, by);
    return sum;
  }
}

export const SKETCH = collectionType(SKETCH_TYPE, (elements, log) => new Sketch(elements, log), canDecode);
