import test from 'ava';
import { matchesWithinTolerance } from './time-replies.js';

test('only time replies may differ, and only within the tolerance', (t) => {
  const isSame = (line: string, redis: string, ours: string) => matchesWithinTolerance(line, [], redis, ours);
  t.true(isSame('OBJECT IDLETIME k', ':0\r\n', ':1\r\n'));
  t.false(isSame('OBJECT IDLETIME k', ':0\r\n', ':100\r\n'));
  t.false(isSame('OBJECT IDLETIME k', ':0\r\n', '$-1\r\n'));
  t.true(isSame('TTL k', ':100\r\n', ':99\r\n'));
  t.false(isSame('TTL k', ':1\r\n', ':0\r\n'));
  t.false(isSame('PTTL k', ':100000\r\n', ':90000\r\n'));
  t.false(isSame('INCR k', ':1\r\n', ':2\r\n'));
});
