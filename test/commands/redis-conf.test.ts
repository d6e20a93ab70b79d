/** A redis.conf is good as it is. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { completeConfig, optionRow } from '../../server/config/config.js';
import { loadConfig } from '../../server/config/load-config.js';
import { canonicalName } from '../../server/config/option-aliases.js';
import { ignoredOptionsMessage, isNativeValue, redisOption } from '../../server/config/redis-options.js';
import { Settings } from '../../server/config/settings.js';
import { givenFiles } from '../unit/server/config/given-files.js';
import { RedisProcess } from './redis-process.js';

/** That of Debian's package. */
const STOCK = '/etc/redis/redis.conf';

function load(content: string) {
  return loadConfig({ argv: ['redis.conf'], environment: {}, files: givenFiles({ 'redis.conf': content }) });
}

test('every option that Redis tells of is known, in one way or the other', async (t) => {
  const redis = await RedisProcess.start();
  t.teardown(() => redis.stop());
  const told = await sendCommand(redis.port, 'CONFIG', 'GET', '*');
  if (!Array.isArray(told)) throw new Error(`${told}`);
  const names = told.filter((_, index) => index % 2 === 0).map((name) => canonicalName(`${name}`));
  t.true(names.length > 150);
  for (const name of names) t.true((optionRow(name) === undefined) !== (redisOption(name) === undefined), name);
});

test('CONFIG SET takes what Redis takes of the options that only Redis has', async (t) => {
  const redis = await RedisProcess.start();
  t.teardown(() => redis.stop());
  const told = await sendCommand(redis.port, 'CONFIG', 'GET', '*');
  if (!Array.isArray(told)) throw new Error(`${told}`);
  for (let at = 0; at < told.length; at += 2) {
    const [name, value] = [`${told[at]}`, `${told[at + 1]}`];
    const option = redisOption(canonicalName(name));
    if (option === undefined || (option.effect === 'applied at startup' && !isNativeValue(option, value))) continue;
    const reply = await sendCommand(redis.port, 'CONFIG', 'SET', name, value).catch(String);
    const refusal = new Settings(completeConfig({})).change([[name, value]]);
    t.is(refusal === undefined, reply === 'OK', `${name} ${value}: ${reply}`);
  }
});

test('the file that comes with Redis is taken, with its port and its folder', (t) => {
  const config = load(readFileSync(STOCK, 'utf8'));
  t.is(config.port, 6379);
  t.is(config.dir, '/var/lib/redis');
  t.regex(ignoredOptionsMessage(config.foreign) ?? '', /daemonize/);
});
