/** An existing redis.conf is accepted unchanged. */
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { completeConfig, optionRow } from '../../server/config/config.js';
import { canonicalName } from '../../server/config/option-aliases.js';
import { isNativeValue, redisOption } from '../../server/config/redis-options.js';
import { Settings } from '../../server/config/settings.js';
import { Reference } from './reference.js';

const redis = await Reference.open('redis-conf');
const reported = await redis.observe('CONFIG GET *', (port) => sendCommand(port, 'CONFIG', 'GET', '*'));
if (!Array.isArray(reported)) throw new Error(`${reported}`);
test.after.always(() => redis.close());

test('every option that Redis reports is known as either a native or a Redis-only option', (t) => {
  const names = reported.filter((_, index) => index % 2 === 0).map((name) => canonicalName(`${name}`));
  t.true(names.length > 150);
  t.deepEqual(
    names.filter((name) => (optionRow(name) === undefined) === (redisOption(name) === undefined)),
    [],
  );
});

test('CONFIG SET accepts a Redis-only option exactly when Redis does', async (t) => {
  for (let at = 0; at < reported.length; at += 2) {
    const [name, value] = [`${reported[at]}`, `${reported[at + 1]}`];
    const option = redisOption(canonicalName(name));
    if (option === undefined || (option.effect === 'applied at startup' && !isNativeValue(option, value))) continue;
    const reply = await redis.observe(name, (port) =>
      sendCommand(port, 'CONFIG', 'SET', name, value).then(String, String),
    );
    const refusal = new Settings(completeConfig({})).change([[name, value]]);
    t.is(refusal === undefined, reply === 'OK', `${name} ${value}: ${reply}`);
  }
});
