/** Tests scripts, transactions and commands with more keys than share a batch. */

import test from 'ava';
import { SHARED_KEYS_MAX } from '../../../cluster/executor/limits.js';
import { NO_MEMORY_FOR_KEYS, SizeGuard } from '../../../cluster/executor/size-guard.js';
import { byMode, SEED } from '../../run-mode.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { type Command, stringsOf } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';

const KEYS = Array.from({ length: SHARED_KEYS_MAX + 100 }, (_, at) => `k${at + 1}`);
const FILL = "for i = 1, ARGV[1] do redis.call('set', 'k' .. i, ARGV[2]) end";
const CHAIN_LENGTH = 300;

for (const nodes of byMode([5], [1, 3, 5])) {
  test.serial(`racing writes of very many keys are atomic on ${nodes} nodes`, async (t) => {
    await onHealthyCluster(nodes, SEED, async (stage) => {
      const [a, b, c] = await stage.connectUsers(3);
      const [, , swapped] = await Promise.all([
        a.call('EVAL', FILL, 0, KEYS.length, 'script'),
        b.call('MSET', ...KEYS.toReversed().flatMap((key) => [key, 'mset'])),
        c.multi(KEYS.map((key) => ['GETSET', key, 'multi'])),
      ]);
      t.is(new Set((swapped.value as unknown[]).map(String)).size, 1);
      const values = stringsOf((await a.call('MGET', ...KEYS)).value);
      t.regex(String((await b.call('INFO', 'everything')).value), /hints_kept:\d{1,2}\b/);
      t.deepEqual([values.length, new Set(values).size], [KEYS.length, 1]);
    });
  });
}

test.serial('a script that finds each key in the previous one is rerun only a few times', async (t) => {
  await onHealthyCluster(5, SEED, async (stage) => {
    const client = await stage.connect();
    await client.pipeline(KEYS.slice(0, CHAIN_LENGTH).map((key, at) => ['SET', key, KEYS[at + 1]]));
    const walk = "local key, n = 'k1', -1 while key do key, n = redis.call('get', key), n + 1 end return n";
    t.is(Number((await client.call('EVAL', walk, 0)).value), CHAIN_LENGTH);
    const info = String((await client.call('INFO', 'everything')).value);
    t.true(Number(/transactions_run_again:(\d+)/.exec(info)?.[1]) < 15);
  });
});

test.serial('without memory for its keys a script writes nothing, and MSETNX runs without locks', async (t) => {
  stubMethod(t, SizeGuard.prototype, 'refusal', (keyCount) => (keyCount > 100 ? NO_MEMORY_FOR_KEYS : undefined));
  await onHealthyCluster(1, SEED, async (stage) => {
    const client = await stage.connect();
    const { error } = await client.call('EVAL', FILL, 0, KEYS.length, 'script');
    t.regex(error ?? '', /do not fit in this node's heap; nothing was written/);
    stage.cluster.small.violations.length = 0;
    const commands: Command[] = [
      ['MSETNX', ...KEYS.flatMap((key) => [key, 'v'])],
      ['EXISTS', KEYS[SHARED_KEYS_MAX]],
    ];
    t.deepEqual(
      (await client.pipeline(commands)).map(({ value }) => Number(value)),
      [1, 1],
    );
  });
});

for (const write of ["'set', 'k' .. i", "'hset', 'k' .. i, 'field'"]) {
  test.serial(`the values of redis.call(${write}) count towards a script's memory`, async (t) => {
    const valueBytes = 1_000;
    const small = new SizeGuard(() => (SHARED_KEYS_MAX * valueBytes) / 2);
    const { refusal } = SizeGuard.prototype;
    stubMethod(t, SizeGuard.prototype, 'refusal', function (this: SizeGuard, keyCount) {
      small.valueBytes = this.valueBytes;
      return refusal.call(small, keyCount);
    });
    await onHealthyCluster(1, SEED, async (stage) => {
      const client = await stage.connect();
      const script = `for i = 1, ARGV[1] do redis.call(${write}, ARGV[2]) end`;
      const { error } = await client.call('EVAL', script, 0, KEYS.length, 'x'.repeat(valueBytes));
      t.regex(error ?? '', /do not fit in this node's heap/);
      stage.cluster.small.violations.length = 0;
    });
  });
}
