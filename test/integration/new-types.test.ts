/** No command creates a key of a new type while a node of an earlier release is in the cluster. */
import test from 'ava';
import { Redis } from 'ioredis';
import { TYPE_ROWS } from '../../cluster/types/table.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from './processes.js';

/** The words after the key of a command that creates each gated type. */
const CREATORS: Readonly<Record<string, readonly [command: string, ...words: string[]]>> = {
  'MBbloom--': ['BF.ADD', 'x'],
  'CMSk-TYPE': ['CMS.INITBYDIM', '100', '2'],
};
/** Enough that each node leads some. */
const KEYS = Array.from({ length: 8 }, (_, at) => `key${at}`);

test.serial('a new type is refused on every path until the upgrade ends', async (t) => {
  const gated = TYPE_ROWS.filter(({ feature }) => feature !== undefined).map(({ name }) => name);
  t.deepEqual(gated.toSorted(), Object.keys(CREATORS).toSorted());
  const argsOf = (index: number) => (index === 1 ? ['--protocol-version-max', '16'] : []);
  const [source, cluster] = [
    await TestCluster.start({ nodeCount: 1 }),
    await TestCluster.start({ nodeCount: 2, argsOf }),
  ];
  t.teardown(() => Promise.all([source.close(), cluster.close()]).then(() => undefined));
  const [donor, client] = [source, cluster].map(({ ports }) => new Redis(ports[0], '127.0.0.1'));
  t.teardown(() => {
    for (const each of [donor, client]) each.disconnect();
  });
  for (const [type, [command, ...words]] of Object.entries(CREATORS)) {
    await donor.call(command, type, ...words);
    const payload = await donor.dumpBuffer(type);
    const message = new RegExp(`keys of the type ${type} cannot be created until all nodes are upgraded`);
    for (const key of KEYS) {
      await t.throwsAsync(client.call(command, key, ...words), { message });
      await t.throwsAsync(client.restore(key, 0, payload), { message });
      await t.throwsAsync(client.restore(key, 0, payload, 'REPLACE'), { message });
      await t.throwsAsync(client.eval('return redis.call(unpack(ARGV))', 1, key, command, key, ...words), { message });
      await t.throwsAsync(
        client
          .multi()
          .set(`{${key}}`, 1)
          .call(command, key, ...words)
          .exec(),
        { message },
      );
    }
  }
  t.deepEqual(await client.keys('*'), []);
  await cluster.restart(1, ['--protocol-version-max', '17']);
  for (const [type, [command, ...words]] of Object.entries(CREATORS)) {
    await waitUntil('the type is available', READY_MS, () =>
      client.call(command, type, ...words).then(() => true, String),
    );
    t.is(await client.type(type), type);
  }
});
