import test from 'ava';
import fc from 'fast-check';
import { bytesOfText, escaped, plainText, unescaped } from '../../../../server/console/escaping.js';

const anyBytes = fc.oneof(
  fc.uint8Array().map((bytes) => Buffer.from(bytes).toString('latin1')),
  fc.string({ unit: 'binary' }).map(bytesOfText),
  fc.string({ unit: fc.constantFrom('\\', 'x', 'n', 'N', '4', 'a', '\n', '\xc3', '\xa4') }),
);

test('any bytes come back from how they are shown, and nothing invisible is shown', (t) => {
  t.notThrows(() =>
    fc.assert(
      fc.property(anyBytes, (bytes) => unescaped(escaped(bytes)) === bytes && !/\p{Cc}/u.test(escaped(bytes))),
      { numRuns: 2000 },
    ),
  );
});

test('UTF-8 is text; controls, marks of direction and broken bytes are escapes', (t) => {
  t.is(escaped(bytesOfText('Grüße 👩‍🚀')), 'Grüße 👩‍🚀');
  t.is(escaped('a\0\r\n\\\xff\xc3'), 'a\\x00\\r\\n\\\\\\xff\\xc3');
  t.is(escaped(bytesOfText('\u202eabc')), '\\xe2\\x80\\xaeabc');
});

test('a backslash that begins no escape stands for itself', (t) => {
  t.is(unescaped('C:\\dir\\x4'), 'C:\\dir\\x4');
});

test('a value is edited without escapes only if a box of text gives the same bytes back', (t) => {
  t.is(plainText(bytesOfText('{"a":\t"ü\\n"}\n')), '{"a":\t"ü\\n"}\n');
  // Browsers turn CR LF into LF, and a decoder drops a mark of byte order.
  for (const bytes of ['a\r\nb', '\xef\xbb\xbfa', '\xff', '\0']) t.is(plainText(bytes), undefined);
});
