import test from 'ava';
import * as fc from 'fast-check';
import { compileBytesGlob } from '../../../../cluster/bytes/glob.js';
import { bytesOfDraft, draftOf } from '../../../../server/console/drafts.js';
import {
  bytesOfText,
  escaped,
  patternBytes,
  patternOfPrefix,
  plainText,
  unescaped,
} from '../../../../server/types/view/escaping.js';

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('latin1')),
  fc.string({ unit: 'binary' }).map(bytesOfText),
  fc.string({ unit: fc.constantFrom('\\', 'x', 'n', 'N', '4', 'a', '\n', '\xc3', '\xa4') }),
);

test('any bytes round-trip through escaping, and the escaped text has no control characters', async (t) => {
  await t.notThrowsAsync(
    fc.assert(
      fc.property(anyBytes, (bytes) => unescaped(escaped(bytes)) === bytes && !/\p{Cc}/u.test(escaped(bytes))),
      { numRuns: 2000 },
    ),
  );
});

test('valid UTF-8 is kept, while control characters, bidi marks and invalid bytes are escaped', (t) => {
  t.is(escaped(bytesOfText('Grüße 👩‍🚀')), 'Grüße 👩‍🚀');
  t.is(escaped('a\0\r\n\\\xff\xc3'), 'a\\x00\\r\\n\\\\\\xff\\xc3');
  t.is(escaped(bytesOfText('\u202eabc')), '\\xe2\\x80\\xaeabc');
});

test('a backslash that starts no valid escape is literal', (t) => {
  t.is(unescaped('C:\\dir\\x4'), 'C:\\dir\\x4');
});

test('a value is edited as plain text only if a textarea preserves its bytes', (t) => {
  t.is(plainText(bytesOfText('{"a":\t"ü\\n"}\n')), '{"a":\t"ü\\n"}\n');
  // Browsers convert CRLF to LF, and decoders strip a BOM.
  for (const bytes of ['a\r\nb', '\xef\xbb\xbfa', '\xff', '\0']) t.is(plainText(bytes), undefined);
});

test('any bytes survive an input, which turns carriage returns into line feeds or drops both', async (t) => {
  const survives = (bytes: string, kind: 'line' | 'text'): boolean => {
    const draft = draftOf({ name: 'value', kind }, bytes);
    return bytesOfDraft(draft) === bytes && !(kind === 'line' ? /[\r\n\0]/ : /[\r\0]/).test(draft.text);
  };
  await t.notThrowsAsync(
    fc.assert(fc.property(anyBytes, fc.constantFrom('line', 'text'), survives), { numRuns: 1000 }),
  );
});

test('JSON is indented for editing without a change to its numbers or strings', (t) => {
  const { text } = draftOf({ name: 'value', kind: 'json' }, '{"a,\\":{":[18446744073709551615,1.0],"b":{}}');
  t.is(text, '{\n  "a,\\":{": [\n    18446744073709551615,\n    1.0\n  ],\n  "b": {}\n}');
});

test('the pattern of a prefix matches exactly the keys that begin with it', async (t) => {
  const name = fc.string({ unit: fc.constantFrom(...'\\*?[]^-xn2a\n\xff'), maxLength: 4 });
  const isExact = (prefix: string, other: string): boolean => {
    const matches = compileBytesGlob(patternBytes(patternOfPrefix(prefix)));
    return [`${prefix}${other}!`, `${other}!`].every(
      (key) => matches(Buffer.from(key, 'latin1')) === key.startsWith(prefix),
    );
  };
  await t.notThrowsAsync(fc.assert(fc.property(name, name, isExact), { numRuns: 1000 }));
  t.is(patternBytes('a\\x2a\\*[0-9]*'), 'a\\*\\*[0-9]*');
});
