/** A JSON document as a collection: its elements, and the tree that they form (`README.md`). */

import type { DataType } from '../../../cluster/collections/data-type.js';
import type { ElementChanges } from '../../../cluster/collections/rollback-log.js';
import { NO_DOTS, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { collectionType, type LoadedCollection } from '../../datatypes/key-type.js';
import { newElement } from '../../datatypes/new-element.js';
import { freshName, KIND } from './elements.js';
import { type JsonNode, treeOf, WrittenNode } from './node.js';
import { printJson } from './text.js';
import type { Json } from './value.js';

/** The encoding of an element, without its name and value. */
const ELEMENT_BYTES = 12;
/** The history of a sum that one node has incremented, without its name. */
const SUM_HISTORY_BYTES = 50;
const NODE_MEMORY_BYTES = 600;

export class JsonDocument implements LoadedCollection {
  /** As they were written. The tree has their texts with holes. */
  readonly #elements = new Map<string, Element>();
  #roots = 0;
  #writtenBytes = 0;
  #tree: ReturnType<typeof treeOf> | undefined;
  #printed: { readonly value: Json; readonly text: Buffer } | undefined;
  #mayHaveOrphans = true;

  constructor(
    elements: Iterable<Element>,
    readonly log: RollbackLog,
  ) {
    for (const element of elements) this.#store(element.name, element);
  }

  /** A document without a root is missing, whatever else has survived a merge. */
  get size(): number {
    return this.#roots === 0 ? 0 : this.#elements.size;
  }

  get bytes(): number {
    let bytes = this.#writtenBytes;
    for (const { parsedBytes } of this.#tree?.written.values() ?? []) bytes += NODE_MEMORY_BYTES + parsedBytes;
    return bytes;
  }

  /** An upper bound of the stored size, and of the length of `text()`. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  get storedBytes(): number {
    return this.elements().reduce((sum, element) => sum + bytesOf(element), 0);
  }

  /** The parent of the roots, if the tree has been built. */
  get top(): JsonNode | undefined {
    return this.#tree?.top;
  }

  get root(): JsonNode | undefined {
    if (this.#roots === 0) return undefined;
    expectWork(this.#writtenBytes * COST_MS.jsonByte);
    this.#tree ??= treeOf([...this.#elements.values()]);
    return this.#tree.top.children.at(0);
  }

  /** The compact text of the whole document, which must exist. */
  text(): Buffer {
    const [first] = this.#elements.values();
    if (this.#elements.size === 1) return first.value;
    const value = this.root?.value ?? null;
    if (this.#printed === undefined || !Object.is(this.#printed.value, value))
      this.#printed = { value, text: printJson(value) };
    return this.#printed.text;
  }

  /** Replaces the whole document by a compact text, or deletes it. */
  setRoot(text: Buffer | undefined): void {
    for (const element of this.#elements.values()) this.delete(element);
    this.#tree = this.#printed = undefined;
    if (text !== undefined) this.write(KIND.root, text);
    this.#mayHaveOrphans = false;
  }

  /** Adds an element under a fresh name. */
  write(kind: string, value: Buffer): Element {
    return this.put(this.log.element(freshName(kind, this.log.dot, this.log.length), value));
  }

  /** Like `write`, for a value that the caller then adds to its container. */
  writeNode(value: Buffer): WrittenNode {
    const node = new WrittenNode(this.write(KIND.value, value));
    this.#tree?.written.set(node.id, node);
    return node;
  }

  /** Stores an element that is logged already. */
  put(element: Element): Element {
    this.#store(element.name, element);
    return element;
  }

  delete(element: Element): void {
    this.log.deleted(element);
    this.#store(element.name, undefined);
    this.#tree?.written.delete(element.name);
  }

  /** Deletes the elements whose parent a concurrent write has removed. */
  dropOrphans(): void {
    const top = this.#mayHaveOrphans ? this.root?.parent : undefined;
    if (top === undefined) return;
    const reachable = new Set(top.collect([]));
    for (const element of this.#elements.values()) if (!reachable.has(element)) this.delete(element);
    this.#mayHaveOrphans = false;
  }

  elements(): readonly Element[] {
    const written = this.#tree?.written;
    return Array.from(this.#elements.values(), (element) => written?.get(element.name)?.stored() ?? element);
  }

  each(): Iterable<Element> {
    return this.#elements.values();
  }

  copy(elements: readonly Element[]): void {
    this.setRoot(flattened(elements).value);
  }

  applyChanges(changes: ElementChanges): void {
    for (const [name, element] of changes) this.#store(name, element);
    this.#tree = undefined;
    this.#mayHaveOrphans = true;
    // The next encoding must have its holes again.
    if (this.#elements.size > 1) void this.root;
  }

  #store(name: string, element: Element | undefined): void {
    const before = this.#elements.get(name);
    this.#writtenBytes += bytesOf(element) - bytesOf(before);
    if (name[0] === KIND.root) this.#roots += Number(element !== undefined) - Number(before !== undefined);
    if (element === undefined) this.#elements.delete(name);
    else this.#elements.set(name, element);
  }
}

export const JSON_DOCUMENT: DataType<JsonDocument> = {
  ...collectionType(JSON_TYPE, (elements, log) => new JsonDocument(elements.all(), log)),
  wasCostlyToRead: ({ top }) => top !== undefined,
};

/** Returns one unwritten root that holds all of a document. */
export function flattened(elements: Iterable<Pick<Element, 'name' | 'value'>>): Element {
  const unwritten = Array.from(elements, ({ name, value }) => newElement(name, value));
  return newElement(KIND.root, new JsonDocument(unwritten, new RollbackLog(NO_DOTS)).text());
}

function bytesOf(element: Element | undefined): number {
  if (element === undefined) return 0;
  const { name, value } = element;
  return ELEMENT_BYTES + name.length + value.length + (name[0] === KIND.sum ? name.length + SUM_HISTORY_BYTES : 0);
}
