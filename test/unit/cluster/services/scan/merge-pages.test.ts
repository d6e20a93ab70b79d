import test from 'ava';
import { type HolderRole, mergePages } from '../../../../../cluster/services/scan/merge-pages.js';
import { HASH_MAX } from '../../../../../cluster/services/scan/scan-position.js';

/** Builds a page: `A` is a live key, `-A` a tombstone. Hashes follow the alphabet. */
function response(keys: string, role: HolderRole = 'primary', upTo = HASH_MAX) {
  const rows = keys
    .split(' ')
    .filter((word) => word !== '')
    .map((word) => ({ hash: word.charCodeAt(word.length - 1) - 64, key: word.slice(-1), isLive: word.length === 1 }));
  return { page: { rows, upTo }, role: () => role };
}

/** Formats the merged keys, with a question mark after each uncertain one. */
function merged(...pages: ReturnType<typeof response>[]): string {
  return mergePages(pages)
    .keys.map(({ key, isCertain }) => (isCertain ? key : `${key}?`))
    .join(' ');
}

test('a key listed by all primaries is certain', (t) => {
  t.is(merged(response('A B'), response('A B')), 'A B');
});

test('a key that one replica lacks or has deleted is uncertain', (t) => {
  t.is(merged(response('A C'), response('B C')), 'A? B? C');
  t.is(merged(response('A B'), response('-A B')), 'A? B');
  t.is(merged(response('-A'), response('-A'), response('')), '');
});

test('the merged page ends where the shortest page ends', (t) => {
  const pages = [response('A B', 'primary', 2), response('A C D', 'primary', 4)];
  t.is(merged(...pages), 'A B?');
  t.is(mergePages(pages).upTo, 2);
  t.is(mergePages(pages).examined, 2);
});

test('a key held only by a fallback is uncertain, and keys of non-replicas are ignored', (t) => {
  t.is(merged(response('A'), response('A B', 'fallback'), response('C', 'none')), 'A B?');
  t.is(merged(response('A'), response('', 'fallback'), response('', 'none')), 'A');
});
