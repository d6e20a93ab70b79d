import test from 'ava';
import { onHealthyCluster } from './healthy-cluster.js';

const LOAD = ['FUNCTION', 'LOAD', "#!lua name=lib\nredis.register_function('one', function() return 1 end)"];

test.serial('every master accepts a library change from a cluster client, but not a later repeat', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const clients = await Promise.all(stage.origins.map((machine) => stage.connect([machine])));
    for (const command of [LOAD, ['FUNCTION', 'DELETE', 'lib']]) {
      for (const client of clients) t.is((await client.call(...command)).error, undefined);
      t.regex(`${(await clients[2].call(...command)).error}`, /^ERR Library/);
      await stage.sleep(11_000_000);
      t.regex(`${(await clients[0].call(...command)).error}`, /^ERR Library/);
      // The stage reports every error reply.
      t.is(stage.cluster.small.violations.splice(0).length, 2);
    }
  });
});
