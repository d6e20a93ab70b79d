import { readFileSync } from 'node:fs';
import test from 'ava';
import { loadConfig } from '../../server/config/load-config.js';
import { ignoredOptionsMessage } from '../../server/config/redis-options.js';
import { fakeFiles } from '../unit/server/config/fake-files.js';

/** The file shipped in Debian's package. */
const STOCK = '/etc/redis/redis.conf';

function load(content: string) {
  return loadConfig({ argv: ['redis.conf'], environment: {}, files: fakeFiles({ 'redis.conf': content }) });
}

test('the stock redis.conf loads, including its port and directory', (t) => {
  const config = load(readFileSync(STOCK, 'utf8'));
  t.is(config.port, 6379);
  t.is(config.dir, '/var/lib/redis');
  t.regex(ignoredOptionsMessage(config.foreign) ?? '', /daemonize/);
});
