/** HOT PATH. The elements of a long collection: an ordered, counted map whose memory is outside V8's heap. */

import { FieldReader, FieldWriter, MalformedFields } from '../../bytes/byte-fields.js';
import type { Element } from '../../versioning/collection.js';
import { Order } from './order.js';
import { Records } from './records.js';

/** Up to so many elements are kept as objects. Those take several times the memory, but are sooner made and read. */
export const UNPACKED_MAX = 1024;

/** Of what `pieces` gives. To be raised whenever records, orders or the keys of these change: older pieces are then not used. */
export const PIECES_FORMAT = 1;

export class PackedElements {
  readonly records = new Records();
  /** By what `keyOfName` makes of their names, and then by these. */
  readonly order = new Order(this.records);
  /** By what `keyOfValue` makes of their values, and then by their names. Empty without that function. */
  readonly byValue = new Order(this.records);

  constructor(
    private readonly keyOfName: (name: string) => number = () => 0,
    private readonly keyOfValue?: (value: Buffer) => number,
  ) {}

  get size(): number {
    return this.order.size;
  }

  /** The memory that it takes. */
  get bytes(): number {
    return this.records.bytes + this.order.bytes + this.byValue.bytes;
  }

  /** Puts the cursor of `order` where the name is, or would be. */
  has(name: string): boolean {
    return this.order.seek(this.keyOfName(name), name);
  }

  get(name: string): Element | undefined {
    return this.has(name) ? this.records.element(this.order.place, name) : undefined;
  }

  /** In place of one with its name. */
  put(element: Element): void {
    const { name, value } = element;
    const { order, byValue, records, keyOfValue } = this;
    const key = this.keyOfName(name);
    const old = order.seek(key, name) ? order.place : undefined;
    const place = records.add(element);
    if (old === undefined) order.insert(key, place);
    else order.place = place;
    if (keyOfValue !== undefined) {
      if (old !== undefined) this.#leaveValues(old, name);
      byValue.seek(keyOfValue(value), name);
      byValue.insert(keyOfValue(value), place);
    }
    if (old !== undefined) records.drop(old, this.#moved);
  }

  delete(name: string): void {
    if (this.has(name)) this.deleteAtCursor(name);
  }

  /** The element at the cursor of `order`, which has this name. */
  deleteAtCursor(name: string): void {
    const { place } = this.order;
    this.order.remove();
    this.#leaveValues(place, name);
    this.records.drop(place, this.#moved);
  }

  /** From this rank of `order` on, or back from it. None may be written meanwhile. */
  from(rank: number, isBack = false): Generator<Element, void> {
    return this.order.from(rank, isBack, (place) => this.records.element(place));
  }

  /**
   * All that it has, in pieces of about so many bytes. Nothing may change meanwhile.
   *
   * ```
   *   piece:  parts        part:  whose u8 (0 records, 1 order, 2 by value) | length u32 | bytes
   * ```
   */
  *pieces(bytes: number): Generator<Buffer, void> {
    let piece = new FieldWriter(2 * bytes);
    for (const [whose, owner] of [this.records, this.order, this.byValue].entries()) {
      for (const part of owner.parts()) {
        if (piece.u8(whose).bytes(part).length < bytes) continue;
        yield piece.finish();
        piece = new FieldWriter(2 * bytes);
      }
    }
    if (piece.length > 0) yield piece.finish();
  }

  /** Takes the next of the pieces of other elements with the same keys. These were empty before the first. Throws `MalformedFields`. */
  restore(piece: Buffer): void {
    for (const reader = new FieldReader(piece); !reader.isAtEnd(); ) {
      const whose = reader.u8();
      if (whose > 2) throw new MalformedFields('a part is of nobody');
      if (whose === 0) this.records.restore(reader.part());
      else (whose === 1 ? this.order : this.byValue).restore(reader.bytes());
    }
  }

  #leaveValues(place: number, name: string): void {
    if (this.#seekValue(place, name)) this.byValue.remove();
  }

  #seekValue(place: number, name: string): boolean {
    return this.keyOfValue !== undefined && this.byValue.seek(this.keyOfValue(this.records.value(place)), name);
  }

  readonly #moved = (to: number): void => {
    const name = this.records.name(to);
    if (this.has(name)) this.order.place = to;
    if (this.#seekValue(to, name)) this.byValue.place = to;
  };
}
