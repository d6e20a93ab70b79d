/** Compares replies with Redis in strict mode, where every command takes a different code path. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { type AllowedDifference, allowedDifferences } from './allowed-differences.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';

const STRICT = { strict: true, loginDelayMaxMs: 0 };

const redis = await Reference.open('strict');
const alone = await LiveServer.start(STRICT);

test.after.always(async () => {
  await alone.stop();
  await redis.close();
});

const NOT_TRANSACTIONAL: AllowedDifference = {
  reason: 'a transaction on strict keys cannot flush a database or change functions',
  when: /^MULTI|^EXISTS k k2$/,
  after: /MULTI.*(FLUSHDB|FUNCTION LOAD)/s,
  normalize: () => '',
};
const model = { reference: redis, allowed: [...allowedDifferences, NOT_TRANSACTIONAL] };
compareTable(test, new Comparison(model, alone.port));
