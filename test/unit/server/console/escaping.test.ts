import test from 'ava';
import fc from 'fast-check';
import { bytesOfText, escaped, plainText, unescaped } from '../../../../server/console/escaping.js';

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('latin1')),
  fc.string({ unit: 'binary' }).map(bytesOfText),
  fc.string({ unit: fc.constantFrom('\\', 'x', 'n', 'N', '4', 'a', '\n', '\xc3', '\xa4') }),
);

test('any bytes round-trip through escaping, and the escaped text has no control characters', (t) => {
  t.notThrows(() =>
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
