/** Random commands on hashes and HyperLogLogs. */
import fc from 'fast-check';
import { CASE_KEYS } from './case.js';
import { key, several, words } from './random-words.js';

const field = fc.constantFrom('a', 'b', 'c', '""', '"\\x00\\xff\\r\\n"', '7');
/** Short values only: with a long value, Redis no longer preserves field order. */
const value = fc.constantFrom('v', '""', '0', '-1', '12', '9223372036854775807', '"a b"', '"\\xff\\r\\n"');
/** This field only holds numbers that a long double represents exactly. */
const FLOAT_FIELD = 'float';
const number = fc.constantFrom('0.5', '-1.25', '2', '1e2', 'x', 'nan', 'inf');
const integer = fc.constantFrom('1', '-1', '0', '9223372036854775807', '-9223372036854775808', 'x', '1.5', '""');
/** `HRANDFIELD` counts that return all fields or none, so that the reply is deterministic. */
const drawCount = fc.constantFrom('0', '100', 'x', '9223372036854775808');
const scanOption = fc.oneof(
  words('COUNT', fc.constantFrom('10', '1', '0', 'x')),
  words('MATCH', fc.constantFrom('*', 'a', '[ab]', '""', '?')),
  fc.constantFrom('TYPE', 'foo'),
);
const name = fc.constantFrom(
  ...['HSET', 'HMSET', 'HSETNX', 'HGET', 'HMGET', 'HDEL', 'HEXISTS', 'HGETALL', 'HKEYS', 'HVALS', 'HLEN', 'HSTRLEN'],
  ...['HINCRBY', 'HSCAN'],
);

export const hashCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 6, arbitrary: words(fc.constantFrom('HSET', 'HMSET'), key, several(words(field, value), 4)) },
  { weight: 2, arbitrary: words('HSETNX', key, field, value) },
  { weight: 2, arbitrary: words('HDEL', key, several(field, 3)) },
  { weight: 3, arbitrary: words('HINCRBY', key, field, integer) },
  { weight: 2, arbitrary: words(fc.constantFrom('HGET', 'HEXISTS', 'HSTRLEN'), key, field) },
  { weight: 1, arbitrary: words('HMGET', key, several(field, 3)) },
  { weight: 4, arbitrary: words(fc.constantFrom('HGETALL', 'HKEYS', 'HVALS', 'HLEN'), key) },
  { weight: 1, arbitrary: words('HINCRBYFLOAT', key, FLOAT_FIELD, number) },
  { weight: 1, arbitrary: words('HRANDFIELD', key, drawCount, several(fc.constantFrom('WITHVALUES', 'foo'), 1)) },
  { weight: 1, arbitrary: words('HSCAN', key, '0', several(scanOption, 2)) },
  { weight: 3, arbitrary: words(name, key, several(fc.oneof(field, value), 4)) },
);

/** Keys reserved for HyperLogLogs, because Redis's `PFCOUNT` modifies the string and ours does not. */
const sketch = fc.constantFrom(...CASE_KEYS.slice(5, 7));
const element = fc.nat({ max: 300 }).map(String);

export const hyperloglogCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 4, arbitrary: words('PFADD', sketch, several(element, 40)) },
  { weight: 2, arbitrary: words('PFCOUNT', several(sketch, 3)) },
  { weight: 1, arbitrary: words('PFMERGE', several(sketch, 3)) },
  { weight: 1, arbitrary: words('PFADD', key, element) },
);
