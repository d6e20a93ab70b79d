/** Random list commands. Blocking commands use short timeouts. */
import fc from 'fast-check';
import { key, several, words } from './random-words.js';

const element = fc.constantFrom('a', 'b', 'c', 'a', '""', '1', '01', '"\\x00\\xff\\r\\n"');
const index = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: -7, max: 7 }).map(String) },
  { weight: 1, arbitrary: fc.constantFrom('x', '""', '9223372036854775807', '-9223372036854775808', '01') },
);
const count = fc.constantFrom('0', '1', '2', '3', '9', '-1', 'x', '9223372036854775807');
const end = fc.constantFrom('LEFT', 'RIGHT', 'left', 'RIGHT', 'LEFT', 'foo');
const keys = words(fc.constantFrom('2', '2', '2', '1', '3', '0', 'x'), key, key);
const timeout = fc.constantFrom('0.001', '0.002', '-1', 'x');
const positionOption = words(fc.constantFrom('RANK', 'COUNT', 'MAXLEN', 'foo'), index);

export const listCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 8, arbitrary: words(fc.constantFrom('LPUSH', 'RPUSH'), key, several(element, 5)) },
  { weight: 1, arbitrary: words(fc.constantFrom('LPUSHX', 'RPUSHX'), key, several(element, 2)) },
  { weight: 2, arbitrary: words(fc.constantFrom('LPOP', 'RPOP'), key, several(count, 1)) },
  { weight: 1, arbitrary: words('LLEN', key) },
  { weight: 1, arbitrary: words('LINDEX', key, index) },
  { weight: 4, arbitrary: words('LRANGE', key, index, index) },
  { weight: 2, arbitrary: words('LSET', key, index, element) },
  { weight: 3, arbitrary: words('LINSERT', key, fc.constantFrom('BEFORE', 'AFTER', 'foo'), element, element) },
  { weight: 2, arbitrary: words('LREM', key, index, element) },
  { weight: 1, arbitrary: words('LTRIM', key, index, index) },
  { weight: 2, arbitrary: words('LPOS', key, element, several(positionOption, 3)) },
  { weight: 3, arbitrary: words('LMOVE', key, key, end, end) },
  { weight: 1, arbitrary: words('RPOPLPUSH', key, key) },
  { weight: 2, arbitrary: words('LMPOP', keys, end, several(words('COUNT', count), 1)) },
  { weight: 1, arbitrary: words(fc.constantFrom('BLPOP', 'BRPOP'), several(key, 3), timeout) },
  { weight: 1, arbitrary: words('BLMOVE', key, key, end, end, timeout) },
  { weight: 1, arbitrary: words('BLMPOP', timeout, keys, end, several(words('COUNT', count), 1)) },
);
