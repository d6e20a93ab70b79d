/** The tree that a document's elements form. A value inside a text gets a node only when something refers to it. */

import { addTo } from '../../../cluster/bytes/add-to.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { firstPosition, positionWithin } from '../../datatypes/list-positions.js';
import {
  childId,
  decodeRemoval,
  decodeValue,
  encodeValue,
  indexesIn,
  KIND,
  NAME_CHARS,
  type Place,
} from './elements.js';
import { POSITION_BYTES_USUAL } from './limits.js';
import { parseJson, printJson } from './text.js';
import { arrayOf, type Container, isContainer, type Json, memoryOf, numberOf } from './value.js';

/** Sorts after every position in a text. */
const AFTER_TEXT = '\xff';
const HOLE = 0n;
/** `0,` and `"":0,`. */
const [ITEM_HOLE_BYTES, MEMBER_HOLE_BYTES] = [2, 5];
const TEXT_POSITION = firstPosition(0);

/** A child in its container's text, by index, or a separately written one. */
type Child = number | WrittenNode;

export abstract class JsonNode {
  parent: JsonNode | undefined;
  /** Set when the node is removed: to the node that replaces it, or to null. */
  successor: JsonNode | null | undefined;
  sum: Element | undefined;
  #children: Children | undefined;
  #value: Json | undefined;

  abstract readonly id: string;
  abstract readonly position: string;
  abstract readonly name: string | undefined;
  /** The node whose element holds this one's text. */
  abstract readonly holder: WrittenNode;
  /** The value as it was written, with holes. */
  abstract readonly text: Json;

  get slot(): string {
    return this.name ?? this.position;
  }

  /** The number of containers around it. */
  get depth(): number {
    return this.parent?.parent === undefined ? 0 : this.parent.depth + 1;
  }

  get isAttached(): boolean {
    return this.successor === undefined && this.parent?.isAttached !== false;
  }

  get children(): Children {
    this.#children ??= new Children(this, isContainer(this.text) ? this.text : arrayOf([]));
    return this.#children;
  }

  /** What a reader sees. It must not be changed. */
  get value(): Json {
    if (this.sum !== undefined) return numberOf(this.sum.value.toString('latin1'));
    if (this.#children === undefined || !isContainer(this.text)) return this.text;
    this.#value ??= this.#children.visible();
    return this.#value;
  }

  /** Call after a change to the node's sum or children. */
  invalidate(): void {
    this.#value = undefined;
    this.parent?.invalidate();
  }

  /** Appends the elements of this node and of all that are below it. */
  collect(elements: Element[]): Element[] {
    if (this instanceof WrittenNode) elements.push(this.element);
    if (this.sum !== undefined) elements.push(this.sum);
    this.#children?.collect(elements);
    return elements;
  }

  /** Visits the visible containers that have been written to, parents first, with `Children.wastedBytes`. */
  eachWaste(visit: (container: JsonNode, wastedBytes: number) => void): void {
    if (this.#children === undefined) return;
    visit(this, this.#children.wastedBytes());
    this.#children.eachNode((child) => child.eachWaste(visit));
  }
}

/** A value with an element of its own. */
export class WrittenNode extends JsonNode {
  readonly holder = this;
  readonly id: string;
  readonly position: string;
  readonly name: string | undefined;
  readonly place: Place;
  /** The element with the current holes in its text. Undefined if it must be encoded again. */
  erased: Element | undefined;
  /** The memory of the parsed text. */
  parsedBytes = 0;
  readonly #bytes: Buffer;
  #text: Json | undefined;

  constructor(readonly element: Element) {
    super();
    const { place, text } = decodeValue(element.name, element.value);
    this.id = element.name;
    this.place = place;
    this.name = place.name;
    this.position = place.position || AFTER_TEXT + element.name.slice(1);
    this.erased = element;
    this.#bytes = text;
  }

  get text(): Json {
    if (this.#text === undefined) {
      this.#text = parseJson(this.#bytes, { hasHoles: true });
      this.parsedBytes = 2 * this.#bytes.length + memoryOf(this.#text);
    }
    return this.#text;
  }

  /** Erasing is not a write: the element keeps its name and its dot. */
  stored(): Element {
    this.erased ??= { ...this.element, value: encodeValue(this.place, printJson(this.text)) };
    return this.erased;
  }
}

class InlineNode extends JsonNode {
  readonly holder: WrittenNode;
  readonly id: string;
  readonly name: string | undefined;
  readonly text: Json;

  constructor(
    parent: JsonNode,
    { names, values }: Container,
    readonly index: number,
  ) {
    super();
    this.parent = parent;
    this.holder = parent.holder;
    this.id = childId(parent.id, index);
    this.name = names?.[index];
    this.text = values[index];
  }

  get position(): string {
    return inlinePosition(this.index);
  }
}

/** The children of a container: those left in its text, and those written since. */
export class Children {
  /** Indexes in the text. */
  readonly removed = new Set<number>();
  removals: Element[] = [];
  readonly #inline = new Map<number, InlineNode>();
  /** By slot. Concurrent writes leave several, of which the newest is visible. */
  readonly #written = new Map<string, WrittenNode[]>();
  #order: Child[] | undefined;
  #indexes: ReadonlyMap<string, number> | undefined;

  constructor(
    private readonly owner: JsonNode,
    private readonly text: Container,
  ) {}

  get length(): number {
    return this.text.values.length - this.#holeCount + this.#written.size;
  }

  get lengthWithHoles(): number {
    return this.text.values.length + this.#written.size;
  }

  get #holeCount(): number {
    return this.text.values.length === 0 ? 0 : this.removed.size;
  }

  /** The visible child at an index. */
  at(index: number): JsonNode | undefined {
    const child = this.#ordered()[index];
    return typeof child === 'number' ? this.inText(child) : child;
  }

  named(name: string): JsonNode | undefined {
    const written = this.#written.get(name);
    if (written !== undefined) return newestOf(written);
    this.#indexes ??= new Map(this.text.names?.flatMap((each, at) => (this.removed.has(at) ? [] : [[each, at]])));
    return this.inText(this.#indexes.get(name) ?? -1);
  }

  /** The child that the text has at an index, unless it was removed. */
  inText(index: number): JsonNode | undefined {
    if (index < 0 || index >= this.text.values.length || this.removed.has(index)) return undefined;
    const node = this.#inline.get(index) ?? new InlineNode(this.owner, this.text, index);
    this.#inline.set(index, node);
    return node;
  }

  visible(): Container {
    const { names, values } = this.text;
    const order = this.#ordered();
    return {
      names: names && order.map((child) => (typeof child === 'number' ? names[child] : child.slot)),
      values: order.map((child) => {
        const node = typeof child === 'number' ? this.#inline.get(child) : child;
        return node === undefined ? values[child as number] : node.value;
      }),
    };
  }

  add(node: WrittenNode): void {
    node.parent = this.owner;
    addTo(this.#written, node.slot, node);
    this.#changed();
  }

  /** Empties the slot of a visible child. Returns the nodes that it held, and whether `removed` has grown. */
  remove(child: JsonNode): { readonly nodes: readonly JsonNode[]; readonly wasInText: boolean } {
    const wasInText = child instanceof InlineNode;
    const nodes = this.#written.get(child.slot) ?? [child];
    this.#written.delete(child.slot);
    if (wasInText) this.erase(child.index);
    this.#changed();
    return { nodes, wasInText };
  }

  /**
   * Leaves a hole in the text, so that the indexes of the other children stay. The last of them takes all holes along.
   */
  erase(index: number): void {
    const { names, values } = this.text;
    if (index >= values.length) return;
    if (values[index] !== HOLE || names?.[index]) this.owner.holder.erased = undefined;
    values[index] = HOLE;
    if (names !== undefined) names[index] = '';
    this.removed.add(index);
    this.#inline.delete(index);
    if (this.removed.size < values.length) return;
    values.length = 0;
    names?.splice(0);
    this.owner.holder.erased = undefined;
  }

  eraseAll(first: number, count: number): void {
    for (let index = first; index < Math.min(first + count, this.text.values.length); index++) this.erase(index);
  }

  /** What only the container's past needs: holes, long positions, and values that concurrent ones hide. */
  wastedBytes(): number {
    let bytes = this.#holeCount * (this.text.names === undefined ? ITEM_HOLE_BYTES : MEMBER_HOLE_BYTES);
    for (const nodes of this.#written.values()) {
      const newest = newestOf(nodes);
      bytes += Math.max(0, newest.position.length - POSITION_BYTES_USUAL);
      for (const node of nodes) if (node !== newest) for (const { value } of node.collect([])) bytes += value.length;
    }
    return bytes;
  }

  /** Visits the visible children that have a node. */
  eachNode(visit: (child: JsonNode) => void): void {
    for (const node of this.#inline.values()) visit(node);
    for (const nodes of this.#written.values()) visit(newestOf(nodes));
  }

  collect(elements: Element[]): void {
    for (const removal of this.removals) elements.push(removal);
    for (const node of this.#inline.values()) node.collect(elements);
    for (const nodes of this.#written.values()) for (const node of nodes) node.collect(elements);
  }

  #changed(): void {
    this.#order = undefined;
    this.owner.invalidate();
  }

  #ordered(): readonly Child[] {
    if (this.#order !== undefined) return this.#order;
    const written = Array.from(this.#written.values(), newestOf);
    written.sort((a, b) => (a.position < b.position || (a.position === b.position && a.slot < b.slot) ? -1 : 1));
    const order: Child[] = [];
    let next = 0;
    const takeUpTo = (end: number): void => {
      for (; next < end; next++) if (!this.removed.has(next)) order.push(next);
    };
    for (const node of written) {
      takeUpTo(firstIndexFrom(node.position, next, this.text.values.length));
      order.push(node);
    }
    takeUpTo(this.text.values.length);
    this.#order = order;
    return order;
  }
}

/** The parent of the roots, which all share one slot. */
class Top extends JsonNode {
  readonly id = '';
  readonly position = '';
  readonly name = undefined;
  readonly text: Container = { names: [], values: [] };

  get holder(): never {
    throw new Error('the parent of the root has no element');
  }
}

/**
 * Returns the parent of the roots, and the written nodes by ID. Elements whose parent is gone stay outside the tree.
 */
export function treeOf(elements: readonly Element[]): { top: JsonNode; written: Map<string, WrittenNode> } {
  const top = new Top();
  const ofKind = (...kinds: string[]): Element[] => elements.filter(({ name }) => kinds.includes(name[0]));
  const written = new Map(ofKind(KIND.root, KIND.value).map((element) => [element.name, new WrittenNode(element)]));
  const find = (id: string): JsonNode | undefined => {
    let node: JsonNode | undefined = id === '' ? top : written.get(id.slice(0, NAME_CHARS));
    for (const index of id.length > NAME_CHARS ? indexesIn(id) : []) node = node?.children.inText(index);
    return node;
  };
  for (const element of ofKind(KIND.removal)) {
    const { containerId, ranges } = decodeRemoval(element.value);
    const children = find(containerId)?.children;
    children?.removals.push(element);
    for (const [first, count] of ranges) children?.eraseAll(first, count);
  }
  for (const node of written.values()) find(node.place.parentId)?.children.add(node);
  for (const element of ofKind(KIND.sum)) {
    const node = find(element.name.slice(1));
    if (node !== undefined) node.sum = element;
  }
  return { top, written };
}

function newestOf(nodes: readonly WrittenNode[]): WrittenNode {
  return nodes.reduce((a, b) => (a.id > b.id ? a : b));
}

function inlinePosition(index: number): string {
  return positionWithin(TEXT_POSITION, index, 0);
}

/** The first index in [from, to) whose position is not below `position`, or `to`. */
function firstIndexFrom(position: string, from: number, to: number): number {
  let [low, high] = [from, to];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (inlinePosition(middle) < position) low = middle + 1;
    else high = middle;
  }
  return low;
}
