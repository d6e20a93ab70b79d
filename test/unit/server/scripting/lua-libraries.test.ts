import test from 'ava';
import * as fc from 'fast-check';
import { Reference } from '../../../commands/reference.js';
import { compareLibraries } from './library-comparison.js';
import {
  BIT_CASES,
  CJSON_CASES,
  CMSGPACK_CASES,
  MATH_CASES,
  STACK_CASES,
  STRUCT_CASES,
  TONUMBER_CASES,
} from './lua-cases.js';

// Disable BUSY replies, because a script may exceed the default five-second threshold on a busy machine.
const redis = await Reference.open('lua-libraries', ['--busy-reply-threshold', '0']);
test.after.always(() => redis.close());

const CASES = {
  cjson: CJSON_CASES,
  cmsgpack: CMSGPACK_CASES,
  struct: STRUCT_CASES,
  bit: BIT_CASES,
  math: MATH_CASES,
  tonumber: TONUMBER_CASES,
  'the stack limit': STACK_CASES,
};

for (const [name, cases] of Object.entries(CASES)) {
  test(`${name} matches redis-server's results and errors`, async (t) => {
    const { theirs, ours } = await compareLibraries(redis, cases);
    t.deepEqual(ours, theirs);
  });
}

/** Encodes bytes as a Lua string literal. */
const quoted = (bytes: Iterable<number>): string =>
  `'${[...bytes].map((byte) => `\\${`${byte}`.padStart(3, '0')}`).join('')}'`;

const number = fc.oneof(
  fc.integer({ min: -200, max: 200 }).map(String),
  fc
    .tuple(fc.maxSafeInteger(), fc.integer({ min: -60, max: 20 }))
    .map(([digits, shift]) => `(${digits} * 2 ^ ${shift})`),
  // Values near the limits of each integer width, and near the precision and range limits of floats and doubles.
  fc
    .tuple(fc.constantFrom(1, -1), fc.integer({ min: 0, max: 64 }), fc.integer({ min: -2, max: 2 }))
    .map(([sign, bits, more]) => `(${sign} * 2 ^ ${bits} + ${more})`),
  fc
    .tuple(
      fc.integer({ min: -33, max: 33 }),
      fc.constantFrom(-1077, -1074, -1024, -151, -149, -130, -126, 100, 123, 128, 1018),
    )
    .map(([digits, shift]) => `(${digits} * 2 ^ ${shift})`),
);
const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 40 }).map((string) => quoted(Buffer.from(string))),
  fc.uint8Array({ maxLength: 40 }).map(quoted),
  fc.integer({ min: 0, max: 300 }).map((length) => `('x'):rep(${length})`),
);
/** Redis hashes strings of 32 bytes or more differently, which changes the order in which a table is encoded. */
const shortText = fc.uint8Array({ maxLength: 31 }).map(quoted);

const { value } = fc.letrec<{ value: string; table: string }>((tie) => ({
  value: fc.oneof({ maxDepth: 4 }, number, text, fc.constantFrom('true', 'false', 'cjson.null'), tie('table')),
  table: fc.oneof(
    fc.array(tie('value'), { maxLength: 10, size: 'max' }).map((items) => `{${items.join(', ')}}`),
    fc
      .array(fc.tuple(fc.oneof(shortText, fc.integer({ min: 1, max: 9 }).map(String)), tie('value')), {
        maxLength: 10,
        size: 'max',
      })
      .map((entries) => `{${entries.map(([key, item]) => `[${key}] = ${item}`).join(', ')}}`),
  ),
}));

/** JSON with whitespace, escapes and occasional syntax errors. */
const json = fc
  .tuple(
    fc.json({ stringUnit: 'grapheme', depthSize: 'large' }),
    fc.constantFrom(0, 1, 2),
    fc.option(fc.tuple(fc.nat(), fc.constantFrom('', '"', '\\', ',', ' ', '}', ']', '0', '\\u12aF', '\0'))),
  )
  .map(([plain, indent, mistake]) => {
    const source = JSON.stringify(JSON.parse(plain), undefined, indent);
    if (mistake === null) return source;
    const at = mistake[0] % source.length;
    return source.slice(0, at) + mistake[1] + source.slice(at + 1);
  })
  .map((source) => quoted(Buffer.from(source)));

/** Random `struct` format strings, with one number for each format option. */
const layout = fc
  .array(
    fc.tuple(
      fc.constantFrom('<', '>', '!', '!4', ' ', 'x', ''),
      fc.constantFrom('b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I', 'i3', 'I5', 'i8', 'f', 'd'),
      number,
    ),
    { maxLength: 8 },
  )
  .map((options) => ({
    format: `'${options.map(([control, option]) => control + option).join('')}'`,
    values: options.map(([, , packed]) => `, ${packed}`).join(''),
  }));

const expression = fc.oneof(
  value.map((source) => `cjson.encode(${source})`),
  json.map((source) => `cjson.decode(${source})`),
  value.map((source) => `cmsgpack.pack(${source})`),
  value.map((source) => `cmsgpack.unpack(cmsgpack.pack(${source}))`),
  fc.uint8Array({ minLength: 1, maxLength: 30 }).map((bytes) => `cmsgpack.unpack(${quoted(bytes)})`),
  layout.map(({ format, values }) => `struct.pack(${format}${values}), struct.size(${format})`),
  layout.map(({ format, values }) => `struct.unpack(${format}, struct.pack(${format}${values}))`),
  fc
    .tuple(fc.constantFrom('band', 'bor', 'bxor', 'lshift', 'rshift', 'arshift', 'rol', 'ror', 'tohex'), number, number)
    .map(([name, one, other]) => `bit.${name}(${one}, ${other})`),
);

test('the Lua libraries match redis-server on random input', async (t) => {
  await fc.assert(
    fc.property(fc.array(expression, { minLength: 10, maxLength: 30 }), async (expressions) => {
      const { theirs, ours } = await compareLibraries(redis, expressions);
      t.deepEqual(ours, theirs);
    }),
    { numRuns: 50 },
  );
});
