import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';

const redis = await Reference.open('table');
const live = await LiveServer.start({ loginDelayMaxMs: 0, storage: 'memory' });

test.after.always(async () => {
  await live.stop();
  await redis.close();
});

compareTable(test, new Comparison(redis, live.port), { resp3: true, isThorough: true });
