/** Tests the directives in the config files shipped with Redis 5.0 to 8.8 and Valkey 7.2 to 9.1. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { optionRow } from '../../../../server/config/config.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { canonicalName } from '../../../../server/config/option-aliases.js';
import { ignoredOptionsMessage, redisOption } from '../../../../server/config/redis-options.js';
import { fakeFiles } from './fake-files.js';

const SHIPPED = readFileSync('test/unit/server/config/shipped.conf', 'utf8');
/** Includes commented-out directives, such as `# hz 10`. */
const lines = SHIPPED.split('\n').flatMap((line) => /^(?:# )?([a-z][\w-]+ \S.*)$/.exec(line)?.[1] ?? []);

function load(content: string) {
  return loadConfig({ argv: ['redis.conf'], environment: {}, files: fakeFiles({ 'redis.conf': content }) });
}

test('a config with every directive shipped by Redis and Valkey loads', (t) => {
  const config = load(SHIPPED);
  t.is(config.port, 6379);
  t.deepEqual(config.bind, ['127.0.0.1', '-::1']);
  t.regex(
    ignoredOptionsMessage(config.foreign) ?? '',
    /hz, dynamic-hz.* \(these tune Redis internals that Cartwheel does not share\)/,
  );
});

for (const line of lines) {
  test(`the shipped directive is accepted: ${line}`, (t) => {
    const [name = ''] = line.split(' ');
    t.notThrows(() => load(line));
    t.true((optionRow(canonicalName(name)) === undefined) !== (redisOption(canonicalName(name)) === undefined));
  });
}
