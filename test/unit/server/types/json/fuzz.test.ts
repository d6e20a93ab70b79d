/**
 * Seeded fuzzing of JSON text, paths and both RDB encodings. Valid input round-trips, and damaged input gets an error.
 */

import test from 'ava';
import { encode, Token, Type } from 'cborg';
import * as fc from 'fast-check';
import { RE2JS } from 're2js';
import { FileParser } from '../../../../../server/datatypes/rdb/file-parser.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { Budget } from '../../../../../server/types/json/budget.js';
import { JsonError } from '../../../../../server/types/json/json-error.js';
import { matchesOf } from '../../../../../server/types/json/path-matches.js';
import { Path } from '../../../../../server/types/json/path-parser.js';
import { Patterns } from '../../../../../server/types/json/pattern.js';
import { parseJson, printJson } from '../../../../../server/types/json/text.js';
import { arrayOf, isContainer, type Json } from '../../../../../server/types/json/value.js';
import { byMode } from '../../../../run-mode.js';
import { stubMethod } from '../../../../simulation/fixtures/stub-method.js';
import { dumped, restored } from '../../datatypes/rdb/words.js';

const RUNS = { numRuns: byMode(1_500, 10_000) };
const text = fc.string({ unit: 'binary', maxLength: 5 });
const { json } = fc.letrec<{ json: Json }>((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom<Json>(null, true, false, 1, 1n),
    fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    text,
    fc.array(tie('json'), { maxLength: 4, size: 'max' }).map(arrayOf),
    fc
      .uniqueArray(fc.tuple(text, tie('json')), { maxLength: 4, size: 'max', selector: ([name]) => name })
      .map((members) => ({ names: members.map(([name]) => name), values: members.map(([, value]) => value) })),
  ),
}));
const damage = fc.array(fc.tuple(fc.nat(), fc.nat(2), fc.uint8Array({ maxLength: 2 })), { minLength: 1, maxLength: 3 });

function damaged(bytes: Buffer, edits: readonly [number, number, Uint8Array][]): Buffer {
  return edits.reduce((last, [at, cut, added]) => {
    const from = at % (last.length + 1);
    return Buffer.concat([last.subarray(0, from), added, last.subarray(from + cut)]);
  }, bytes);
}

function tokensOf(value: Json): Token[] {
  if (!isContainer(value)) {
    if (typeof value === 'bigint') return [new Token(value < 0n ? Type.negint : Type.uint, value)];
    if (typeof value === 'boolean' || value === null) return [new Token(Type[`${value}`], value)];
    return [new Token(typeof value === 'string' ? Type.string : Type.float, value)];
  }
  const { names, values } = value;
  const children = values.flatMap((child, at) => [...(names ? tokensOf(names[at]) : []), ...tokensOf(child)]);
  return [new Token(names ? Type.map : Type.array, values.length), ...children];
}

const cborOf = (value: Json): Buffer => Buffer.from(encode({}, { typeEncoders: { Object: () => tokensOf(value) } }));
const moduleValue = (encoding: number, content: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`8145e25238df912c0${encoding}05`, 'hex'), ...encodeString(content), Buffer.of(0)]);

function restoredText(value: Buffer): string {
  const result = restored(appendFooter([Buffer.of(7), value]), 1e6);
  return typeof result === 'string' ? `error: ${result}` : `${result.words[1]}`;
}

function orError<T>(run: () => T): T | JsonError {
  try {
    return run();
  } catch (error) {
    if (error instanceof JsonError) return error;
    throw error;
  }
}

test('a value survives as text, and in both RDB encodings', async (t) => {
  const property = fc.property(json, (value) => {
    const printed = printJson(value);
    t.deepEqual(parseJson(printed), value);
    t.is(restoredText(moduleValue(3, printed)), `${printed}`);
    t.is(restoredText(moduleValue(4, cborOf(value))), `${printed}`);
    const payload = dumped({ type: 'ReJSON-RL', words: [Buffer.from('R'), printed] });
    t.deepEqual(payload, appendFooter([Buffer.of(7), moduleValue(3, printed)]));
  });
  await fc.assert(property, RUNS);
});

test('the parser accepts the texts that JSON.parse accepts, unless it cannot store them', async (t) => {
  const property = fc.property(json, damage, (value, edits) => {
    const bytes = damaged(printJson(value), edits);
    const parsed = orError(() => parseJson(bytes));
    if (!(parsed instanceof JsonError)) t.deepEqual(JSON.parse(`${printJson(parsed)}`), JSON.parse(`${bytes}`));
    else if (!/UTF-8|surrogate|out of range/.test(parsed.message)) t.throws(() => JSON.parse(`${bytes}`));
    else t.pass();
  });
  await fc.assert(property, RUNS);
});

test('a damaged payload is refused, or gives valid JSON', async (t) => {
  const property = fc.property(json, damage, fc.boolean(), fc.boolean(), (value, edits, isCbor, isInside) => {
    const [encoding, content] = isCbor ? [4, cborOf(value)] : [3, printJson(value)];
    const result = restoredText(
      isInside ? moduleValue(encoding, damaged(content, edits)) : damaged(moduleValue(encoding, content), edits),
    );
    if (result.startsWith('error')) t.regex(result, /: (data|unsupported: .*|too long)$/);
    else t.is(`${printJson(parseJson(Buffer.from(result)))}`, result);
  });
  await fc.assert(property, RUNS);
});

test('packed arrays are read at their own width', (t) => {
  for (const [hex, expected] of [
    ['d8404201ff', '[1,255]'],
    ['d8454200ff', '[65280]'],
    ['d84644ffffffff', '[4294967295]'],
    ['d84748ffffffffffffffff', '[18446744073709551615]'],
    ['d84841ff', '[-1]'],
    ['d84d420080', '[-32768]'],
    ['d84e4400000080', '[-2147483648]'],
    ['d84f480000000000000080', '[-9223372036854775808]'],
    ['d85444003c662e', '[1.0,0.0999755859375]'],
    ['d85544cdcccc3d', '[0.10000000149011612]'],
    ['d856489a9999999999b93f', '[0.1]'],
    ['da0001000042cd3d', '[0.10009765625]'],
    ['d85442007c', 'error: data'],
    ['d85543000000', 'error: data'],
    ['81'.repeat(10_000), 'error: data'],
    ['9b7fffffffffffffff', 'error: data'],
  ])
    t.is(restoredText(moduleValue(4, Buffer.from(hex, 'hex'))), expected, hex.slice(0, 30));
});

test('every finite float of 16 bits, and random items of the other packings, are restored exactly', async (t) => {
  const restoredItems = (tag: string, items: ArrayBufferView): Json => {
    const bytes = encode(Buffer.from(items.buffer));
    return parseJson(Buffer.from(restoredText(moduleValue(4, Buffer.concat([Buffer.from(tag, 'hex'), bytes])))));
  };
  const all = Array.from({ length: 2 ** 16 }, (_, bits) => bits);
  const single = (bits: number): number => new Float32Array(Uint32Array.of(bits).buffer)[0];
  for (const [tag, infinite, widened] of [
    ['d854', 0x7c00, (bits: number) => single(((bits & 0x8000) << 16) | ((bits & 0x7fff) << 13)) * 2 ** 112],
    ['da00010000', 0x7f80, (bits: number) => single(bits << 16)],
  ] as const) {
    const finite = all.filter((bits) => (bits & infinite) !== infinite);
    for (let at = 0; at < finite.length; at += 8_192) {
      const part = finite.slice(at, at + 8_192);
      t.deepEqual(restoredItems(tag, Uint16Array.from(part)), arrayOf(part.map(widened)));
    }
  }
  const finite = { noNaN: true, noDefaultInfinity: true };
  const packings = Object.entries({
    40: fc.uint8Array(),
    45: fc.uint16Array(),
    46: fc.uint32Array(),
    47: fc.bigUint64Array(),
    48: fc.int8Array(),
    '4d': fc.int16Array(),
    '4e': fc.int32Array(),
    '4f': fc.bigInt64Array(),
    55: fc.float32Array(finite),
    56: fc.float64Array(finite),
  }).map(([tag, items]) => fc.tuple(fc.constant(tag), items as fc.Arbitrary<Float64Array>));
  const property = fc.property(fc.oneof(...packings), ([tag, items]) => {
    const values = Array.from<number, Json>(items, (item) => (tag.startsWith('5') ? item : BigInt(item)));
    t.deepEqual(restoredItems(`d8${tag}`, items), arrayOf(values));
  });
  await fc.assert(property, RUNS);
});

test('a file names the encodings that can not be read', (t) => {
  const key = (encoding: number): Buffer[] => [Buffer.from('\x07\x01k'), moduleValue(encoding, Buffer.from('1'))];
  const file = Buffer.concat([Buffer.from('REDIS0012'), ...key(2), ...key(3), Buffer.of(255), Buffer.alloc(8)]);
  const parser = new FileParser();
  const entries = [...file].flatMap((byte) => parser.push(Buffer.of(byte))).concat(parser.flush());
  t.like(entries, [{ kind: 'module' }, { kind: 'key', type: 7 }]);
  t.regex(JSON.stringify(entries[0]), /ReJSON-RL, in an encoding that only RedisJSON before 2.0/);
});

test('any path gives an error or matches that lead to their values', async (t) => {
  const tokens =
    '$ @ . .. * [ ] [?( )] ( ) , : 0 1 -1 a "" \'a\' "(" == != < >= =~ && || true null 1.5 \\ é [*] [0] ["a"]'.split(
      ' ',
    );
  const path = fc.array(fc.constantFrom(' ', ...tokens), { maxLength: 12 }).map((parts) => parts.join(''));
  const property = fc.property(fc.constantFrom('', '$', '$..[?(@', '$.*'), path, json, (start, rest, root) => {
    const matches = orError(() =>
      matchesOf(new Path(Buffer.from(start + rest + (start.endsWith('@') ? ')]' : ''))).steps, root, new Budget(0)),
    );
    if (matches instanceof JsonError) return void t.regex(matches.message, /^ERR invalid JSON path: expected/);
    for (const { value, parent, index } of matches)
      t.is(value, isContainer(parent?.value) ? parent.value.values[index] : root);
  });
  await fc.assert(property, { numRuns: 10 * RUNS.numRuns });
});

test('the path of each value selects it in both dialects, and $..* selects them all', async (t) => {
  function* pathsIn(value: Json, path: string): Generator<[string, Json]> {
    for (const [at, child] of isContainer(value) ? value.values.entries() : []) {
      const name = isContainer(value) ? value.names?.[at] : undefined;
      const inner = `${path}[${name === undefined ? at : `'${name.replace(/['\\]/g, '\\$&')}'`}]`;
      yield [inner, child];
      yield* pathsIn(child, inner);
    }
  }
  const property = fc.property(json, (root) => {
    const select = (path: string): Json[] =>
      matchesOf(new Path(Buffer.from(path)).steps, root, new Budget(0)).map(({ value }) => value);
    const all = [...pathsIn(root, '')];
    for (const [path, value] of all) t.deepEqual([select(`$${path}`), select(path)], [[value], [value]]);
    t.is(select('$..*').length, all.length);
  });
  await fc.assert(property, RUNS);
});

test('a pattern matches as a JavaScript pattern with Unicode classes does', async (t) => {
  const word = '[\\p{Alphabetic}\\p{M}\\p{Nd}\\p{Pc}]';
  const edge = `(?:(?<=${word})(?!${word})|(?<!${word})(?=${word}))`;
  const tokens = Object.entries({
    '\\w': word,
    '\\W': `[^${word}]`,
    '[\\W_]': `[[^${word}]_]`,
    '[^\\W\\d]': `[${word}--\\p{Nd}]`,
    '\\d': '\\p{Nd}',
    '\\S': '\\P{White_Space}',
    '\\u00e9': 'é',
    '\\.': '\\.',
    '.': '[^\\n]',
    a: 'a',
    𝒜: '𝒜',
    '(é|a )': '(é|a )',
  }).flatMap((pair) => ['', '*', '{1,2}'].map((repeat) => pair.map((atom) => atom + repeat)));
  const token = fc.oneof(
    fc.constantFrom(...tokens),
    fc.constantFrom(['\\b', edge], ['\\B', `(?!${edge})`], ['^', '^'], ['$', '$']),
  );
  const texts = fc.array(fc.string({ unit: fc.constantFrom(...'aé𝒜٣_ .€\u2003\n'), maxLength: 5 }), {
    minLength: 20,
    maxLength: 20,
  });
  const property = fc.property(fc.array(token, { minLength: 1, maxLength: 4 }), texts, (parts, all) => {
    const [ours, theirs] = [0, 1].map((side) => parts.map((part) => part[side]).join(''));
    const [patterns, oracle] = [new Patterns(new Budget(0)), new RegExp(`^[\\s\\S]*?(?:${theirs})`, 'v')];
    for (const text of all) t.is(patterns.isFound(ours, text), oracle.test(text), `${ours} in ${JSON.stringify(text)}`);
  });
  await fc.assert(property, { numRuns: RUNS.numRuns / 5 });
});

test('a search compiles each of its patterns once, and pays for every copy of a Unicode class', (t) => {
  const patterns = new Patterns(new Budget(0));
  for (let item = 0; item < 2_000; item++)
    for (let rule = 0; rule < 20; rule++) t.is(patterns.isFound(`fruit ${rule};`, `fruit ${item};`), item === rule);
  t.true(new Patterns(new Budget(0)).isFound('^\\w{1,64}@\\w{1,255}$', 'é@é'));
  t.throws(() => new Patterns(new Budget(0)).isFound('\\w{1000}'.repeat(17), 'é'), { message: /too much work/ });
});

test.serial('searches share a compiled pattern, and pay the same whatever earlier ones have left in it', async (t) => {
  const { compile } = RE2JS;
  let compilations = 0;
  stubMethod(t, RE2JS, 'compile', (...args) => {
    compilations++;
    return compile.apply(RE2JS, args);
  });
  const stepsOf = (source: string, values: readonly string[]): number => {
    let spent = 0;
    const budget = new Budget(0);
    budget.spend = (steps) => {
      spent += steps;
    };
    matchesOf(new Path(Buffer.from(`$[?(@ =~ "${source}")]`)).steps, { names: undefined, values: [...values] }, budget);
    return spent;
  };
  // The DFA of this pattern has thousands of states, so long texts overflow what is kept of it.
  const texts = fc.array(fc.string({ unit: fc.constantFrom(...'ab'), maxLength: 400, size: 'max' }), { minLength: 1 });
  let run = 0;
  const property = fc.property(texts, texts, (first, second) => {
    const source = `a[ab]{12}c${run++}`;
    const before = compilations;
    const cold = stepsOf(source, first);
    t.is(stepsOf(source, first), cold);
    stepsOf(source, second);
    t.is(stepsOf(source, first), cold);
    t.is(compilations - before, 1);
  });
  await fc.assert(property, { numRuns: 30 });
  const [one, other] = ['$.a[?(@.b > 1)]', '$.a[?(@.b > 1)]'].map((text) => new Path(Buffer.from(text)).steps);
  t.is(one, other);
});
