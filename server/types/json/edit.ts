/** The four writes of which all JSON commands consist: set, remove, insert and increment. They throw `JsonError`. */

import { positionAt, positionWithin, writerOf } from '../../datatypes/list-positions.js';
import type { Budget } from './budget.js';
import type { JsonDocument } from './document.js';
import { encodeRemoval, encodeValue, KIND } from './elements.js';
import { JsonError } from './json-error.js';
import {
  CONTAINER_WASTE_BYTES_MIN,
  DEPTH_MAX,
  ROW_FACTOR,
  STEPS_PER_WRITE,
  WASTE_BYTES_MIN,
  WASTE_SHARE_MIN,
} from './limits.js';
import { indexIn, type Location } from './locations.js';
import type { JsonNode } from './node.js';
import type { Match } from './path-matches.js';
import { printJson } from './text.js';
import { depthOf, isObject, type Json } from './value.js';

/** Odd, and far from the differences between the counters of consecutive commands. */
const WRITER_STRIDE = 0x9e3779;

/** A value that is ready to be written. */
export interface NewValue {
  readonly text: Buffer;
  readonly depth: number;
}

export function newValue(value: Json): NewValue {
  return { text: printJson(value), depth: depthOf(value) };
}

/** The writes of one command. */
export class Edit {
  readonly #nodes = new Map<Match, JsonNode>();
  /** The containers from whose text a child was removed. */
  readonly #shrunk = new Set<JsonNode>();
  readonly #logLength: number;
  /** Measured only if the document is near its limits. */
  readonly #before = { textBytes: 0, storedBytes: 0 };
  #hasAdded = false;

  constructor(
    private readonly document: JsonDocument,
    private readonly budget: Budget,
    private readonly textBytesMax: number,
  ) {
    this.#logLength = document.log.length;
    if (document.size > 0 && document.writtenBytes > textBytesMax)
      this.#before = { textBytes: document.text().length, storedBytes: document.storedBytes };
  }

  /** Call before the first write, which may shift the indexes. */
  nodeAt(match: Match): JsonNode {
    const { parent, index } = match;
    const node = this.#nodes.get(match) ?? (parent ? this.nodeAt(parent).children.at(index) : this.document.root);
    if (node === undefined) throw new Error('a match is not in its document');
    this.#nodes.set(match, node);
    return node;
  }

  /** The node that is now at a location. */
  follow(location: Location): JsonNode | undefined {
    let node = this.document.root;
    this.budget.spend(location.length);
    for (const step of location)
      node = isObject(node?.text) ? node.children.named(step) : node?.children.at(indexIn(step) ?? -1);
    return node;
  }

  /** The node that is now in the place of `node`, since a path can match a value twice, or one inside another. */
  current(node: JsonNode): JsonNode | undefined {
    let last = node;
    for (; last.successor; last = last.successor) this.budget.spend(1);
    return last.isAttached ? last : undefined;
  }

  /** Without a value, deletes the document. */
  setRoot(value: NewValue | undefined): void {
    this.#hasAdded = true;
    this.#shrunk.clear();
    this.document.setRoot(value?.text);
  }

  /** Rule 1: removes every value in the slot, and adds one that keeps the position. */
  set(node: JsonNode, value: NewValue): void {
    const { parent, position, name } = node;
    if (parent?.parent === undefined) {
      node.successor = null;
      this.setRoot(value);
      return;
    }
    this.remove(node);
    node.successor = this.#add(parent, position, name, value);
  }

  addMember(object: JsonNode, name: string, value: NewValue): void {
    this.#add(object, '', name, value);
  }

  insert(array: JsonNode, index: number, values: readonly NewValue[]): void {
    const { children } = array;
    this.budget.spend(children.lengthWithHoles / 2);
    const [before, after] = [children.at(index - 1)?.position, children.at(index)?.position];
    // One command may insert at the same place twice.
    const writer = writerOf(this.document.log.dot) + (this.document.log.length - this.#logLength) * WRITER_STRIDE;
    const position = positionAt(before, after, writer);
    for (const [at, value] of values.entries())
      this.#add(array, values.length === 1 ? position : positionWithin(position, at, writer), undefined, value);
  }

  remove(node: JsonNode): void {
    const { parent } = node;
    node.successor = null;
    if (parent?.parent === undefined) {
      this.setRoot(undefined);
      return;
    }
    const { nodes, wasInText } = parent.children.remove(node);
    if (wasInText) this.#shrunk.add(parent);
    for (const each of nodes) for (const element of each.collect([])) this.document.delete(element);
  }

  /** Removes the children from index `from` up to `to`. */
  removeChildren({ children }: JsonNode, from: number, to: number): void {
    this.budget.spend(children.lengthWithHoles / 2);
    for (const child of Array.from({ length: to - from }, (_, at) => children.at(from + at)))
      if (child !== undefined) this.remove(child);
  }

  /** Stores `result`, which is the node's number plus `by`. */
  increment(node: JsonNode, by: Json, result: Json): void {
    const { document } = this;
    const { log } = document;
    const name = KIND.sum + node.id;
    this.budget.spend(STEPS_PER_WRITE);
    // Concurrent first increments all assign the number in the text, so it counts once.
    const before = node.sum ?? log.element(name, printJson(node.value));
    node.sum = document.put(log.incremented(name, printJson(result), before, `${printJson(by)}`));
    node.invalidate();
    this.#hasAdded = true;
  }

  /** Completes the command. Only a command that has added something can exceed a limit. */
  end(): void {
    const { document, textBytesMax } = this;
    this.#recordRemovals();
    if (document.log.length === this.#logLength) return;
    document.dropOrphans();
    if (document.log.source.isSoleWriter === true && document.writtenBytes > WASTE_BYTES_MIN) this.#dropWaste();
    if (document.size === 0 || document.writtenBytes <= textBytesMax) return;
    const text = document.text();
    if (this.#hasAdded && text.length > Math.max(textBytesMax, this.#before.textBytes))
      throw new JsonError(
        `ERR document would be ${text.length} bytes long; at most ${textBytesMax} are allowed (value-max-len)`,
      );
    if (document.storedBytes <= Math.max(ROW_FACTOR * textBytesMax, this.#before.storedBytes)) return;
    // Rewriting the document would defeat concurrent writes to it.
    if (document.log.source.rewritesUnchanged !== true) document.setRoot(text);
    else if (this.#hasAdded)
      throw new JsonError(
        'ERR document has too many separately written values (value-max-len): write it whole with JSON.SET',
      );
  }

  /** Call if the command fails. The log undoes its writes, but does not know of its holes yet. */
  abort(): void {
    if (this.#shrunk.size > 0) this.document.applyChanges(new Map());
  }

  #add(parent: JsonNode, position: string, name: string | undefined, { text, depth }: NewValue): JsonNode {
    if (parent.depth + 1 + depth > DEPTH_MAX) throw new JsonError('ERR recursion limit exceeded');
    this.budget.spend(STEPS_PER_WRITE, text.length + position.length);
    const node = this.document.writeNode(encodeValue({ parentId: parent.id, position, name }, text));
    parent.children.add(node);
    this.#hasAdded = true;
    return node;
  }

  /** Rule 6: writes again, with their present values, the containers whose past takes much of the document. */
  #dropWaste(): void {
    const { document } = this;
    const wasteful: JsonNode[] = [];
    let bytes = 0;
    document.top?.eachWaste((container, wastedBytes) => {
      if (wastedBytes < CONTAINER_WASTE_BYTES_MIN) return;
      wasteful.push(container);
      bytes += wastedBytes;
    });
    if (bytes < WASTE_BYTES_MIN || bytes < WASTE_SHARE_MIN * document.storedBytes) return;
    if (wasteful[0].depth === 0) {
      this.setRoot({ text: document.text(), depth: 0 });
      return;
    }
    this.budget.extend(document.writtenBytes);
    for (const container of wasteful) if (container.isAttached) this.set(container, newValue(container.value));
    this.#recordRemovals();
  }

  #recordRemovals(): void {
    for (const { id, children, isAttached } of this.#shrunk) {
      if (!isAttached) continue;
      for (const removal of children.removals) this.document.delete(removal);
      children.removals = [this.document.write(KIND.removal, encodeRemoval(id, children.removed))];
    }
    // The log now knows of the holes.
    this.#shrunk.clear();
  }
}
