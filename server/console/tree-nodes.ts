/**
 * Splits the text that a view with `isTree` provides into nodes, one level at a time. It does not convert values, so
 * numbers and member order stay as stored. The text is in compact JSON notation, is a latin1 byte string, and may be
 * truncated. Used by the browser code.
 */
import type { Excerpt } from '../types/view/forms.js';
import { ELEMENT_BYTES_MAX } from '../types/view/limits.js';
import { TREE_CHILDREN_MAX } from './limits.js';

/** Consecutive members of an object or items of an array. */
export interface Span {
  readonly isObject: boolean;
  /** The offset and the index of the first child. */
  readonly offset: number;
  readonly index: number;
  readonly count: number;
}

/** The JSON text of a member's name, or the index of an item. The root has no label. */
export type Label = Excerpt | number | undefined;

export type TreeNode =
  | { readonly kind: 'scalar'; readonly label: Label; readonly text: Excerpt; readonly isTruncated: boolean }
  | { readonly kind: 'container'; readonly label: Label; readonly span: Span; readonly isTruncated: boolean }
  | { readonly kind: 'range'; readonly span: Span };

/** `end` is the offset after a value, or beyond the text if the value may be truncated. */
interface Extent {
  readonly end: number;
  readonly count: number;
}

export function rootOf({ bytes, length }: Excerpt): TreeNode {
  const root = nodeAt(bytes, 0, undefined).node;
  return { ...root, isTruncated: bytes.length < length };
}

/** Returns up to `TREE_CHILDREN_MAX` nodes. If the span has more children, the nodes are ranges of them. */
export function childrenOf(text: string, { isObject, offset, index, count }: Span): TreeNode[] {
  let perNode = 1;
  while (count > perNode * TREE_CHILDREN_MAX) perNode *= TREE_CHILDREN_MAX;
  const nodes: TreeNode[] = [];
  for (let done = 0, at = offset; done < count; done++) {
    const nameEnd = isObject ? stringEnd(text, at) : at;
    const start = isObject ? nameEnd + 1 : at;
    if (perNode === 1) {
      const { node, end } = nodeAt(text, start, isObject ? excerpt(text, at, nameEnd) : index + done);
      nodes.push(node);
      at = end + 1;
      continue;
    }
    if (done % perNode === 0) {
      const span = { isObject, offset: at, index: index + done, count: Math.min(perNode, count - done) };
      nodes.push({ kind: 'range', span });
    }
    at = extentAt(text, start).end + 1;
  }
  return nodes;
}

function nodeAt(text: string, at: number, label: Label): { node: Exclude<TreeNode, { kind: 'range' }>; end: number } {
  const { end, count } = extentAt(text, at);
  const isTruncated = end > text.length;
  if (!opensContainer(text[at]))
    return { node: { kind: 'scalar', label, text: excerpt(text, at, end), isTruncated }, end };
  const span = { isObject: text[at] === '{', offset: at + 1, index: 0, count };
  return { node: { kind: 'container', label, span, isTruncated }, end };
}

function extentAt(text: string, start: number): Extent {
  let [depth, count] = [0, 0];
  for (let at = start; at < text.length; at++) {
    const char = text[at];
    const isClosing = char === '}' || char === ']';
    if (depth === 0 && (isClosing || char === ',')) return { end: at, count };
    if (depth === 1 && !isClosing && (at === start + 1 || text[at - 1] === ',')) count++;
    if (char === '"') at = stringEnd(text, at) - 1;
    else if (opensContainer(char)) depth++;
    else if (isClosing) depth--;
    if (depth === 0 && (isClosing || char === '"')) return { end: at + 1, count };
  }
  return { end: text.length + 1, count };
}

function stringEnd(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += text[at] === '\\' ? 2 : 1) if (text[at] === '"') return at + 1;
  return text.length + 1;
}

function opensContainer(char: string): boolean {
  return char === '{' || char === '[';
}

function excerpt(text: string, start: number, end: number): Excerpt {
  const whole = text.slice(start, end);
  return { bytes: whole.slice(0, ELEMENT_BYTES_MAX), length: whole.length };
}
