/** Tests `DUMP` payloads recorded from Redis 8.8.0 and Valkey 9.1.0. */

import test from 'ava';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { restored } from './words.js';

const FAR_MS = 4_102_444_800_000;

/** Renders a payload as text, appending `@expiry` to each field that has an expiry. */
function render(payload: Buffer): string {
  const value = restored(payload, 1_000_000);
  if (typeof value === 'string') return value;
  const { type, words, expiriesMs = [] } = value;
  const expiry = (at: number): string =>
    at % 2 === 1 && expiriesMs[(at - 1) / 2] ? `@${expiriesMs[(at - 1) / 2]}` : '';
  const text = (word: Buffer, at: number) => (type === 'array' && at % 2 === 0 ? word.readBigUInt64BE() : word);
  return [type, ...words.map((word, at) => `${text(word, at)}${expiry(at)}`)].join(' ');
}

const PAYLOADS: readonly (readonly [name: string, payload: string, holds: string])[] = [
  ['Redis set', 'FBUVAAAAAwCDcmVkBIVncmVlbgYHAf8OAAZyCga5LwMV', 'set red green 7'],
  ['Valkey set', 'FBUVAAAAAwCDcmVkBIVncmVlbgYHAf9QALsDG+h0TnCQ', 'set red green 7'],
  [
    'small Redis hash',
    'GQDYwyy7AwAAICAAAAAGAIFiAoN0d28E9ADYwyy7AwAACYFhAgEBAAH/DgCKmnTwN3gLog==',
    `hash b two@${FAR_MS} a 1`,
  ],
  [
    'large Redis hash',
    'GADYwyy7AwAAA0PpAWPAAwEBYgN0d28AAWHAAQ4ArlGWUli5knk=',
    `hash c 3@${FAR_MS + 1000} b two@${FAR_MS} a 1`,
  ],
  [
    'Valkey hash',
    'FgMBYcAB//////////8BYgN0d28A2MMsuwMAAAFjwAPo28MsuwMAAFAAqcFKFXb5wu4=',
    `hash a 1 b two@${FAR_MS} c 3@${FAR_MS + 1000}`,
  ],
  [
    'vector set',
    'B4G95y2iux60AAIDAgECUAECAAUDb25lBQMqVX8CBgIBAoABAAAAAgACIAIAAoE/TUGyQG93UQAOADfUhqCQX1Y4',
    'unsupported: this is the value of a module. Its type is vectorset, a module type: vector sets are not supported, so keep them in a vector database',
  ],
  [
    'array',
    'HAUAAAMBYQEBAQAAAAAAAAACAgAAAAAAAARAAwH9/////////0OEABthIHN0cmluZyB0aGF0IGlzIGEgbG9uZyBvbmUOACBlEZwNciFf',
    'array 0 a 1 1 2 2.5 3 -3 900 a string that is a long one',
  ],
];

for (const [name, payload, expected] of PAYLOADS) {
  test(`a payload from a recent server is decoded: ${name}`, (t) => {
    t.is(render(Buffer.from(payload, 'base64')), expected);
  });
}

test('hash payloads from Redis 7.4 release candidates are decoded', (t) => {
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
  t.is(render(appendFooter([table, ...later], 12)), `hash a 1 b 2@${FAR_MS}`);
  const listpack = Buffer.from('ICAAAAAGAIFiAoN0d28E9ADYwyy7AwAACYFhAgEBAAH/', 'base64');
  t.is(render(appendFooter([Buffer.of(23), listpack], 12)), `hash b two@${FAR_MS} a 1`);
});

test('module metadata is skipped, and unknown types are reported', (t) => {
  const metadata = Buffer.of(243, 1, 1, 2, 3, 4, 2, 7, 5, 1, 97, 0);
  t.is(render(appendFooter([metadata, Buffer.of(0, 1, 118)], 14)), 'string v');
  t.is(render(appendFooter([Buffer.of(29, 1, 118)], 15)), 'unknown type');
  // Type 24 is a Redis hash encoding that does not exist in Valkey.
  t.is(render(appendFooter([Buffer.of(24, 1, 118)], 82)), 'unknown type');
});
