/** Random stream commands. Blocking commands use short timeouts, and no ID is generated from the clock. */
import fc from 'fast-check';
import { key, several, words } from './random-words.js';

const id = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom('1', '1-1', '1-2', '2', '2-5', '3', '4-4', '5', '6', '7-1', '8', '9') },
  { weight: 1, arbitrary: fc.constantFrom('0', '0-0', 'x', '-', '+', '$', '>', '""', '18446744073709551615') },
);
const newId = fc.oneof(
  { weight: 6, arbitrary: id },
  { weight: 4, arbitrary: fc.constantFrom('1-*', '2-*', '5-*', '9-*', '10-*') },
);
const bound = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom('-', '+') },
  { weight: 4, arbitrary: id },
  { weight: 1, arbitrary: fc.constantFrom('(1-1', '(5', '(-', '(0') },
);
const text = fc.constantFrom('a', 'b', '1', '""', '"\\x00\\xff\\r\\n"');
const count = fc.constantFrom('1', '2', '3', '9', '0', '-1', 'x');
const group = fc.constantFrom('g', 'g', 'g', 'h');
const consumer = fc.constantFrom('c1', 'c2', 'c3');
const idle = fc.constantFrom('0', '0', '100000', '-1', 'x');
const trimming = words(
  fc.constantFrom('MAXLEN', 'MINID'),
  fc.constantFrom('', '', '=', '~'),
  fc.constantFrom('0', '1', '2', '3', '5', '9', 'x'),
  several(words('LIMIT', count), 1),
);
const groupReadId = fc.constantFrom('>', '>', '>', '0', '2', '$');
const claimOption = fc.oneof(
  fc.constantFrom('FORCE', 'JUSTID', 'TIME 1000', 'IDLE 50000', 'foo'),
  words('RETRYCOUNT', count),
  words('LASTID', id),
);

export const streamCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 16, arbitrary: words('XADD', key, several(trimming, 1), newId, text, text, several(words(text, text), 2)) },
  { weight: 1, arbitrary: words('XADD', key, 'NOMKSTREAM', newId, text, several(text, 2)) },
  { weight: 2, arbitrary: words('XTRIM', key, trimming) },
  { weight: 1, arbitrary: words('XLEN', key) },
  { weight: 3, arbitrary: words('XDEL', key, id, several(id, 2)) },
  {
    weight: 4,
    arbitrary: words(fc.constantFrom('XRANGE', 'XREVRANGE'), key, bound, bound, several(words('COUNT', count), 1)),
  },
  {
    weight: 1,
    arbitrary: words('XSETID', key, id, several(fc.constantFrom('ENTRIESADDED 7', 'MAXDELETEDID 3', 'foo'), 2)),
  },
  { weight: 2, arbitrary: words('XREAD', several(words('COUNT', count), 1), 'STREAMS', key, id) },
  { weight: 1, arbitrary: words('XREAD', 'BLOCK 2', 'STREAMS', key, key, id, id) },
  {
    weight: 5,
    arbitrary: words(
      'XGROUP CREATE',
      key,
      group,
      fc.constantFrom('0', '0', '2', '$', 'x'),
      several(fc.constantFrom('MKSTREAM', 'ENTRIESREAD 2'), 1),
    ),
  },
  { weight: 1, arbitrary: words('XGROUP SETID', key, group, id, several(fc.constant('ENTRIESREAD 3'), 1)) },
  { weight: 1, arbitrary: words('XGROUP DESTROY', key, group) },
  { weight: 1, arbitrary: words(fc.constantFrom('XGROUP CREATECONSUMER', 'XGROUP DELCONSUMER'), key, group, consumer) },
  {
    weight: 8,
    arbitrary: words(
      'XREADGROUP GROUP',
      group,
      consumer,
      several(words('COUNT', count), 1),
      several(fc.constant('NOACK'), 1),
      'STREAMS',
      key,
      groupReadId,
    ),
  },
  {
    weight: 1,
    arbitrary: words('XREADGROUP GROUP', group, consumer, 'BLOCK 2', 'STREAMS', key, key, groupReadId, groupReadId),
  },
  { weight: 3, arbitrary: words('XACK', key, group, id, several(id, 2)) },
  { weight: 2, arbitrary: words('XPENDING', key, group) },
  { weight: 2, arbitrary: words('XPENDING', key, group, bound, bound, count, several(consumer, 1)) },
  { weight: 3, arbitrary: words('XCLAIM', key, group, consumer, idle, id, several(id, 1), several(claimOption, 2)) },
  {
    weight: 2,
    arbitrary: words(
      'XAUTOCLAIM',
      key,
      group,
      consumer,
      idle,
      bound,
      several(words('COUNT', count), 1),
      several(fc.constant('JUSTID'), 1),
    ),
  },
  { weight: 2, arbitrary: words(fc.constantFrom('XINFO STREAM', 'XINFO GROUPS'), key) },
  { weight: 2, arbitrary: words('XINFO STREAM', key, 'FULL') },
  { weight: 1, arbitrary: words('XINFO CONSUMERS', key, group) },
);
