import test from 'ava';
import { ConfigError, readConfigLines, readEnvironment, splitWords } from '../../../../server/config/config-lines.js';

test('redis.conf syntax is parsed line by line, skipping comments and blank lines', (t) => {
  const given = readConfigLines('# a comment\n\nPort 7001\r\n  dir "./my data"  \nkeyspace cart: n=3 r=2\n', 'c.conf');
  t.deepEqual(given, [
    { name: 'port', words: ['7001'], source: 'c.conf line 3' },
    { name: 'dir', words: ['./my data'], source: 'c.conf line 4' },
    { name: 'keyspace', words: ['cart:', 'n=3', 'r=2'], source: 'c.conf line 5' },
  ]);
});

test('quotes work as in Redis', (t) => {
  t.deepEqual(splitWords(`a "b c" 'd e' ""`, 'here'), ['a', 'b c', 'd e', '']);
  t.deepEqual(splitWords(String.raw`"\x41\n\t\"\\"`, 'here'), ['A\n\t"\\']);
  t.deepEqual(splitWords('requirepass ab"cd ef" x', 'here'), ['requirepass', 'abcd ef', 'x']);
  t.deepEqual(splitWords(String.raw`'it\'s \n'`, 'here'), [String.raw`it's \n`]);
});

test('unbalanced quotes are reported with file and line', (t) => {
  for (const line of ['"abc', "'abc", '"abc"def', '"abc\\"']) {
    const error = t.throws(() => splitWords(line, 'c.conf line 7'), { instanceOf: ConfigError }, line);
    t.is(error?.message, 'unbalanced quotes (c.conf line 7)');
  }
});

test('only CARTWHEEL_ environment variables are read as options', (t) => {
  t.deepEqual(readEnvironment({ PATH: '/bin', CARTWHEEL_REQUEST_TIMEOUT_MS: '500', CARTWHEEL_X: undefined }), [
    { name: 'request-timeout-ms', words: ['500'], source: 'CARTWHEEL_REQUEST_TIMEOUT_MS' },
  ]);
});
