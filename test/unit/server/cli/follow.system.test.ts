import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { runBackup } from '../../../../server/cli/backup.js';
import { runFollow } from '../../../../server/cli/follow.js';
import { TIMEOUTS } from '../../../../server/migration/to-redis/limits.js';
import { Source } from '../../../../server/migration/to-redis/source.js';
import { RedisProcess } from '../../../commands/redis-process.js';
import { captureStderr } from './capture-stderr.js';

test.serial('each CLI command reports when --port is not a Cartwheel node', async (t) => {
  const redis = await RedisProcess.start([]);
  t.teardown(() => redis.stop());
  const stderr = captureStderr(t);
  const [url, port] = [`redis://127.0.0.1:${redis.port}`, `${redis.port}`];
  t.is(await runFollow([url, '-p', port]), 1);
  t.is(await runBackup([join(tmpdir(), `never-written-${port}.rdb`), '-p', port]), 1);
  t.deepEqual(
    stderr.map((text) => text.includes(`${port} is not a Cartwheel node`)),
    [true, true],
  );
  const address = { host: '127.0.0.1', port: redis.port, credentials: undefined, tls: undefined };
  await t.throwsAsync(Source.open(address, TIMEOUTS), { message: /is not a Cartwheel node/ });
});
