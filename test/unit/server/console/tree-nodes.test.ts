import test from 'ava';
import * as fc from 'fast-check';
import { TREE_CHILDREN_MAX } from '../../../../server/console/limits.js';
import { childrenOf, rootOf, type TreeNode } from '../../../../server/console/tree-nodes.js';
import { bytesOfText, visibleJson } from '../../../../server/types/view/escaping.js';
import { ELEMENT_BYTES_MAX } from '../../../../server/types/view/limits.js';

/** Expands all nodes and prints them as JSON. What was truncated ends with `…`. */
function printed(text: string, node: TreeNode): string {
  const children = node.kind === 'scalar' ? [] : childrenOf(text, node.span);
  if (children.length > TREE_CHILDREN_MAX) throw new Error('a branch has too many rows');
  const inside = children.map((child) => printed(text, child)).join(',');
  if (node.kind === 'range') return inside;
  const name = typeof node.label === 'object' ? `${node.label.bytes}:` : '';
  if (node.kind === 'scalar') return `${name}${node.text.bytes}${node.isTruncated ? '…' : ''}`;
  const [open, close] = node.span.isObject ? '{}' : '[]';
  return `${name}${open}${inside}${node.isTruncated ? '…' : close}`;
}

function expanded(text: string, bytesMax = text.length): string {
  const bytes = text.slice(0, bytesMax);
  return printed(bytes, rootOf({ bytes, length: text.length }));
}

test('the expanded tree has the text of the document', async (t) => {
  const stored = String.raw`{"9":18446744073709551615,"1":1.0,"a\",":["\\",{},[],"]},"],"":null}`;
  t.is(expanded(stored), stored);
  const documents = fc.json({ depthSize: 'large' }).map(bytesOfText);
  await fc.assert(
    fc.property(documents, (text) => expanded(text) === text),
    { numRuns: 200 },
  );
});

test('many members or items are grouped into nested ranges', (t) => {
  const items = Array.from({ length: TREE_CHILDREN_MAX ** 2 + 1 }, (_, at) => [at]);
  for (const text of [JSON.stringify(items), JSON.stringify({ ...items })]) t.is(expanded(text), text);
});

test('a truncated document shows what is there, and marks the values that may be incomplete', (t) => {
  const text = '{"a":[1,"x\\"y"],"b":[2,345]}';
  t.is(expanded(text, text.indexOf('5')), '{"a":[1,"x\\"y"],"b":[2,34………');
  t.is(expanded(text, text.indexOf('y')), '{"a":[1,"x\\"………');
  for (let length = 1; length < text.length; length++) t.true(expanded(text, length).endsWith('…'));
});

test('a long string is shortened, and the values after it are found', (t) => {
  t.is(expanded(`["${'x'.repeat(5000)}",1]`), `["${'x'.repeat(ELEMENT_BYTES_MAX - 1)},1]`);
});

test('JSON text is not escaped again, but invisible characters are', (t) => {
  const text = String.raw`"a \"b\" \\ \n é 😀"`;
  t.is(visibleJson(bytesOfText(text)), text);
  t.is(visibleJson(bytesOfText('"\u202e\u{e0041}"')), String.raw`"\u202e\udb40\udc41"`);
  t.is(visibleJson(bytesOfText('"aé').slice(0, -1)), '"a');
});
