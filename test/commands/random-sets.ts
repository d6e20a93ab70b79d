/**
 * Random set commands and `SORT`. `SPOP` and `SRANDMEMBER` request all members or none, so that replies are
 * deterministic.
 */
import fc from 'fast-check';
import { key, several, words } from './random-words.js';

const member = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: -3, max: 12 }).map(String) },
  { weight: 2, arbitrary: fc.constantFrom('a', 'b', '""', '"\\xff"', '01', '9223372036854775807') },
);
const all = fc.constantFrom('100', '100', '0', 'x', '1 2');
const limit = words('LIMIT', fc.constantFrom('0', '1', '-1', '2', 'x'), fc.constantFrom('0', '2', '-1', '5', 'x'));
const pattern = fc.constantFrom('k*', 'k*->1', '*', '#', 'k');
const sortOption = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom('ASC', 'DESC', 'ALPHA', 'ALPHA', 'desc', 'foo', 'GET') },
  { weight: 2, arbitrary: limit },
  { weight: 1, arbitrary: words('GET', pattern) },
  { weight: 1, arbitrary: words('STORE', key) },
);

export const setCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 8, arbitrary: words('SADD', key, several(member, 6)) },
  { weight: 3, arbitrary: words('SREM', key, several(member, 4)) },
  { weight: 3, arbitrary: words('SMEMBERS', key) },
  words('SISMEMBER', key, member),
  words('SMISMEMBER', key, several(member, 4)),
  words('SCARD', key),
  words('SPOP', key, all),
  words('SRANDMEMBER', key, all),
  { weight: 3, arbitrary: words('SMOVE', key, key, member) },
  { weight: 3, arbitrary: words(fc.constantFrom('SINTER', 'SUNION', 'SDIFF'), several(key, 3)) },
  {
    weight: 4,
    arbitrary: words(fc.constantFrom('SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE'), key, several(key, 3)),
  },
  words('SINTERCARD', fc.constantFrom('1', '2', '3', '0', 'x'), several(key, 3), several(limit, 1)),
  words(
    'SSCAN',
    key,
    fc.constantFrom('0', '0', 'x'),
    'COUNT 1000',
    several(words('MATCH', fc.constantFrom('*', '1*', 'a')), 1),
  ),
  { weight: 3, arbitrary: words('SORT', key, several(sortOption, 3)) },
  // No ALPHA here: ties between equal weights have a defined order only in a numeric sort.
  { weight: 2, arbitrary: words('SORT', key, 'BY', pattern, several(fc.constantFrom('DESC', 'GET #', 'GET k*'), 2)) },
);
