/** Random sorted set and geo commands. */
import fc from 'fast-check';
import { key, several, words } from './random-words.js';

const member = fc.constantFrom('a', 'b', 'c', 'd', 'ab', '""', '"\\xff"', '"\\x00\\r\\n"', 'Z');
const score = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom('0', '1', '2', '-1', '0.1', '0.2', '3.7', '1e17', '-2.5e-7', '1e300', '7') },
  { weight: 1, arbitrary: fc.constantFrom('inf', '-inf', '-0', '0x1p3', 'nan', 'x', '""', '1e400') },
);
const rank = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: -7, max: 7 }).map(String) },
  { weight: 1, arbitrary: fc.constantFrom('x', '""', '9223372036854775807', '-9223372036854775808', '1.5') },
);
const byScore = fc.oneof(
  { weight: 4, arbitrary: score },
  { weight: 1, arbitrary: fc.constantFrom('(1', '(0.2', '-inf', '+inf', '(inf', '(', '(x') },
);
const byName = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom('-', '+', '[a', '(a', '[b', '(c', '[', '(', '"[\\xff"') },
  { weight: 1, arbitrary: fc.constantFrom('a', '""', '0') },
);
const count = fc.constantFrom('0', '1', '2', '3', '9', '-1', 'x', '9223372036854775807');
const addOption = fc.constantFrom('NX', 'XX', 'GT', 'LT', 'CH', 'CH', 'INCR', 'foo');
const limit = words('LIMIT', rank, rank);
const rangeOption = fc.oneof(limit, fc.constantFrom('WITHSCORES', 'REV', 'BYSCORE', 'BYLEX', 'withscores', 'foo'));

const range = fc.oneof(
  words(fc.constantFrom('ZRANGE', 'ZREVRANGE'), key, rank, rank, several(rangeOption, 1)),
  words('ZRANGE', key, byScore, byScore, 'BYSCORE', several(rangeOption, 2)),
  words('ZRANGE', key, byName, byName, 'BYLEX', several(rangeOption, 2)),
  words(fc.constantFrom('ZRANGEBYSCORE', 'ZREVRANGEBYSCORE'), key, byScore, byScore, several(rangeOption, 2)),
  words(fc.constantFrom('ZRANGEBYLEX', 'ZREVRANGEBYLEX'), key, byName, byName, several(limit, 1)),
  words('ZRANGESTORE', key, key, rank, rank, several(rangeOption, 1)),
  words('ZRANGESTORE', key, key, byScore, byScore, 'BYSCORE', several(rangeOption, 1)),
  words(fc.constantFrom('ZCOUNT', 'ZREMRANGEBYSCORE'), key, byScore, byScore),
  words(fc.constantFrom('ZLEXCOUNT', 'ZREMRANGEBYLEX'), key, byName, byName),
  words('ZREMRANGEBYRANK', key, rank, rank),
);

const combineOption = fc.oneof(
  words('WEIGHTS', score, score),
  words('AGGREGATE', fc.constantFrom('SUM', 'MIN', 'MAX', 'foo')),
  words('LIMIT', count),
  fc.constantFrom('WITHSCORES', 'foo'),
);
const sources = words(fc.constantFrom('2', '2', '2', '1', '3', '0', 'x'), key, key);
const combination = fc.oneof(
  words(fc.constantFrom('ZUNION', 'ZINTER', 'ZDIFF', 'ZINTERCARD'), sources, several(combineOption, 2)),
  words(fc.constantFrom('ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE'), key, sources, several(combineOption, 2)),
);

export const sortedSetCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 8, arbitrary: words('ZADD', key, several(addOption, 2), several(words(score, member), 4)) },
  { weight: 3, arbitrary: words('ZADD', key, several(words(score, member), 4)) },
  { weight: 2, arbitrary: words('ZINCRBY', key, score, member) },
  { weight: 2, arbitrary: words(fc.constantFrom('ZREM', 'ZMSCORE'), key, several(member, 3)) },
  { weight: 2, arbitrary: words(fc.constantFrom('ZSCORE', 'ZRANK', 'ZREVRANK'), key, member) },
  { weight: 1, arbitrary: words('ZCARD', key) },
  { weight: 2, arbitrary: words(fc.constantFrom('ZPOPMIN', 'ZPOPMAX'), key, several(count, 1)) },
  {
    weight: 2,
    arbitrary: words('ZMPOP', sources, fc.constantFrom('MIN', 'MAX', 'foo'), several(words('COUNT', count), 1)),
  },
  { weight: 1, arbitrary: words('ZSCAN', key, '0', several(words('MATCH', fc.constantFrom('a*', '*', '?')), 1)) },
  { weight: 1, arbitrary: words('ZRANDMEMBER', key, '9', several(fc.constantFrom('WITHSCORES', 'foo'), 1)) },
  { weight: 10, arbitrary: range },
  { weight: 5, arbitrary: combination },
);

const degrees = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: -8500, max: 8500 }).map((hundredths) => String(hundredths / 100)) },
  { weight: 1, arbitrary: fc.constantFrom('180', '-180', '85.06', 'x', '85.05112878', '-0') },
);
const unit = fc.constantFrom('m', 'km', 'KM', 'ft', 'mi', 'km', 'x');
const length = fc.constantFrom('0', '10', '1000', '5000', '1e4', '1e9', '-1', 'x');
const center = fc.oneof(words('FROMMEMBER', member), words('FROMLONLAT', degrees, degrees));
const shape = fc.oneof(words('BYRADIUS', length, unit), words('BYBOX', length, length, unit));
const searchOption = fc.oneof(
  fc.constantFrom('ASC', 'DESC', 'WITHDIST', 'WITHHASH', 'WITHCOORD', 'ANY', 'foo'),
  words('COUNT', fc.constantFrom('1', '2', '9', '0')),
);
const storeOption = fc.oneof(searchOption, words('STORE', key));

export const geoCommand: fc.Arbitrary<string> = fc.oneof(
  { weight: 6, arbitrary: words('GEOADD', key, several(words(degrees, degrees, member), 4)) },
  words('GEOADD', key, several(fc.constantFrom('NX', 'XX', 'CH'), 2), words(degrees, degrees, member)),
  words(fc.constantFrom('GEOPOS', 'GEOHASH'), key, several(member, 3)),
  words('GEODIST', key, member, member, several(unit, 1)),
  { weight: 4, arbitrary: words('GEOSEARCH', key, center, shape, several(searchOption, 3)) },
  words('GEOSEARCHSTORE', key, key, center, shape, several(searchOption, 1)),
  words('GEORADIUS', key, degrees, degrees, length, unit, several(storeOption, 3)),
  words('GEORADIUSBYMEMBER', key, member, length, unit, several(storeOption, 3)),
  words('GEORADIUS_RO', key, degrees, degrees, length, unit, several(storeOption, 2)),
);
