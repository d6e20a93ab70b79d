/** Updates to a partition that is being received take the same single round as others. */
import test from 'ava';
import { PartitionReceiver } from '../../../cluster/repair/rebalance/partition-receiver.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { begin, LOGGED } from './leader-pipelines.js';

test.serial('an update to a moving partition needs no quorum read, and reaches the receiver', async (t) => {
  // The receiver fetches nothing, so the partitions keep moving.
  stubMethod(t, PartitionReceiver.prototype, 'start', () => undefined);
  const { scenario } = await begin(t, 3, { isElastic: true, partitionCount: 64 });
  const keys = Array.from({ length: 50 }, (_, at) => `key:${at}`);
  const leader = scenario.node(1);
  scenario.join();
  await scenario.advance(5_000);
  const { node } = leader;
  if (node === undefined) throw new Error('the node is down');
  const moving = keys.filter((key) => {
    const { ownPosition, receivers } = node.routes.placement(scenario.small.cluster.addressOf(key).partition, LOGGED.n);
    return ownPosition === 0 && receivers > 0;
  });
  t.true(moving.length > 0);
  for (const key of moving) await scenario.run(leader, 'incrby', key, '1');
  const { coordinated_gets: gets, coordinated_puts: puts } = node.counters;
  for (const key of moving) t.is(await scenario.run(leader, 'incrby', key, '1'), '2');
  await scenario.advance(100);
  t.is(node.counters.coordinated_gets, gets);
  t.is(node.counters.coordinated_puts, puts + moving.length);
  t.is(node.paths['record completed with puts'], 0);
  for (const key of moving) t.true(scenario.holds(scenario.machines[3], key), key);
});
