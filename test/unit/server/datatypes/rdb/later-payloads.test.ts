/** Payloads that `DUMP` of Redis 8.8.0 and Valkey 9.1.0 has answered. */
import test from 'ava';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { restored } from '../../../../../server/datatypes/rdb/value-payload.js';

const FAR_MS = 4_102_444_800_000;

/** What a payload holds as text, with the expiry behind each field that has one. */
function shown(payload: Buffer): string {
  const value = restored(payload, 1_000_000);
  if (typeof value === 'string') return value;
  const { type, words, expiriesMs = [] } = value;
  const expiry = (at: number): string =>
    at % 2 === 1 && expiriesMs[(at - 1) / 2] ? `@${expiriesMs[(at - 1) / 2]}` : '';
  const text = (word: Buffer, at: number) => (type === 'array' && at % 2 === 0 ? word.readBigUInt64BE() : word);
  return [type, ...words.map((word, at) => `${text(word, at)}${expiry(at)}`)].join(' ');
}

const PAYLOADS: readonly (readonly [name: string, payload: string, holds: string])[] = [
  ['set of Redis', 'FBUVAAAAAwCDcmVkBIVncmVlbgYHAf8OAAZyCga5LwMV', 'set red green 7'],
  ['set of Valkey', 'FBUVAAAAAwCDcmVkBIVncmVlbgYHAf9QALsDG+h0TnCQ', 'set red green 7'],
  [
    'small hash of Redis',
    'GQDYwyy7AwAAICAAAAAGAIFiAoN0d28E9ADYwyy7AwAACYFhAgEBAAH/DgCKmnTwN3gLog==',
    `hash b two@${FAR_MS} a 1`,
  ],
  [
    'large hash of Redis',
    'GADYwyy7AwAAA0PpAWPAAwEBYgN0d28AAWHAAQ4ArlGWUli5knk=',
    `hash c 3@${FAR_MS + 1000} b two@${FAR_MS} a 1`,
  ],
  [
    'hash of Valkey',
    'FgMBYcAB//////////8BYgN0d28A2MMsuwMAAAFjwAPo28MsuwMAAFAAqcFKFXb5wu4=',
    `hash a 1 b two@${FAR_MS} c 3@${FAR_MS + 1000}`,
  ],
  ['vector set', 'B4G95y2iux60AAIDAgECUAECAAUDb25lBQMqVX8CBgIBAoABAAAAAgACIAIAAoE/TUGyQG93UQAOADfUhqCQX1Y4', 'module'],
  [
    'array',
    'HAUAAAMBYQEBAQAAAAAAAAACAgAAAAAAAARAAwH9/////////0OEABthIHN0cmluZyB0aGF0IGlzIGEgbG9uZyBvbmUOACBlEZwNciFf',
    'array 0 a 1 1 2 2.5 3 -3 900 a string that is a long one',
  ],
];

for (const [name, payload, holds] of PAYLOADS) {
  test(`a payload of today is read: ${name}`, (t) => {
    t.is(shown(Buffer.from(payload, 'base64')), holds);
  });
}

test('hashes are read as candidates of Redis 7.4 have dumped them', (t) => {
  const table = Buffer.concat([
    Buffer.of(22, 2, 0),
    ...encodeString(Buffer.from('a')),
    ...encodeString(Buffer.from('1')),
  ]);
  const later = [
    Buffer.from('81000003bb2cc3d800', 'hex'),
    ...encodeString(Buffer.from('b')),
    ...encodeString(Buffer.from('2')),
  ];
  t.is(shown(appendFooter([table, ...later], 12)), `hash a 1 b 2@${FAR_MS}`);
  const listpack = Buffer.from('ICAAAAAGAIFiAoN0d28E9ADYwyy7AwAACYFhAgEBAAH/', 'base64');
  t.is(shown(appendFooter([Buffer.of(23), listpack], 12)), `hash b two@${FAR_MS} a 1`);
});

test('what modules have attached to a key is left out, and unknown types are named as such', (t) => {
  const metadata = Buffer.of(243, 1, 1, 2, 3, 4, 2, 7, 5, 1, 97, 0);
  t.is(shown(appendFooter([metadata, Buffer.of(0, 1, 118)], 14)), 'string v');
  t.is(shown(appendFooter([Buffer.of(29, 1, 118)], 15)), 'unknown type');
  // Valkey has no such hash.
  t.is(shown(appendFooter([Buffer.of(24, 1, 118)], 82)), 'unknown type');
});
