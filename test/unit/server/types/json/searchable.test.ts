import assert from 'node:assert/strict';
import test from 'ava';
import { newElement } from '../../../../../server/datatypes/new-element.js';
import { KIND } from '../../../../../server/types/json/elements.js';
import { searchableJson } from '../../../../../server/types/json/searchable.js';
import { OBJECT, type Selector } from '../../../../../server/types/searchable.js';

const TEXT = '{"s":"é\\"","n":2.0,"i":1800000000000000001,"b":true,"z":null,"a":["x",[1]],"o":{"s":"y"}}';

function contentOf(text: string) {
  const content = searchableJson.contentOf([newElement(KIND.root, Buffer.from(text))]);
  assert(content !== undefined);
  return content;
}

function path(identifier: string): Selector {
  const selector = searchableJson.selector(identifier);
  assert(typeof selector !== 'string');
  return selector;
}

test('a path selects every match as a typed value', (t) => {
  const content = contentOf(TEXT);
  t.deepEqual(content.select(path('$..s')), [Buffer.from('é"'), Buffer.from('y')]);
  t.deepEqual(content.select(path('$["n","b","z","a","o"]')), [2, true, null, [Buffer.from('x'), [1]], OBJECT]);
  t.deepEqual(content.select(path('$.missing')), []);
});

test('RETURN gives the first match, with scalars as plain text', (t) => {
  const content = contentOf(TEXT);
  t.deepEqual(
    ['$..s', '$.n', '$.i', '$.b', '$.z', '$.a', '$.a[*]', '$.missing', '$'].map((each) =>
      content.text(path(each))?.toString(),
    ),
    ['é"', '2', '1800000000000000001', '1', undefined, '["x",[1]]', 'x', undefined, TEXT],
  );
  content.release?.();
  t.is(`${content.text(path('$..s'))}`, 'é"');
  t.is(`${content.whole()}`, `$,${TEXT}`);
});

test('paths that only name members select what the general evaluator selects', (t) => {
  const texts = [TEXT, '[1,2]', '"x"', 'null', '{"o":{"2":"b","1":"a"},"a":[],"s":[null,{},1e300],"__proto__":-0.0}'];
  const members = ['', '.s', '.i', '.z', '.a', '.o', '.o.s', '.a.length', '.constructor', '.__proto__', '.s.length'];
  for (const text of texts) {
    // A second element, here an unreachable sum, makes the document use its tree.
    const elements = [newElement(KIND.root, Buffer.from(text)), newElement(`${KIND.sum}gone`, Buffer.from('1'))];
    const [plain, general] = [contentOf(text), searchableJson.contentOf(elements)];
    for (const selector of members.flatMap((each) => [path(`$${each}`), path(`$${each}[*]`)]))
      t.deepEqual([plain.select(selector), plain.text(selector)], [general?.select(selector), general?.text(selector)]);
  }
});

test('an invalid path gives its reason, and one that needs too much work cannot be indexed', (t) => {
  t.regex(`${searchableJson.selector('$.[')}`, /^invalid JSON path: .* at position 4$/);
  const content = contentOf(`${'['.repeat(100)}${']'.repeat(100)}`);
  t.deepEqual(content.select(path('$..*..*..*..*..*')), [OBJECT]);
});
