import test from 'ava';
import { readFollowOptions } from '../../../../server/cli/follow-options.js';

test('follow takes the source as a URL and the Cartwheel node as options', (t) => {
  const options = readFollowOptions(['rediss://ann:p%40ss@[::1]', '-p', '7001', '--merge'], {});
  t.deepEqual(options, {
    source: {
      host: '::1',
      port: 6379,
      credentials: { user: 'ann', password: 'p@ss' },
      tls: { rejectUnauthorized: true },
    },
    address: { host: '127.0.0.1', port: 7001, credentials: undefined, tls: undefined },
    mode: 'MERGE',
    skipsModules: false,
  });
});

test('follow reports invalid options', (t) => {
  t.is(readFollowOptions(['--help'], {}), '');
  t.regex(String(readFollowOptions([], {})), /expected the address of a server/);
  t.regex(String(readFollowOptions(['127.0.0.1:6379'], {})), /such as redis:/);
  t.regex(String(readFollowOptions(['redis://a', '--merge', '--replace'], {})), /mutually exclusive/);
  t.regex(String(readFollowOptions(['redis://a', '--repalce'], {})), /did you mean '--replace'/);
});
