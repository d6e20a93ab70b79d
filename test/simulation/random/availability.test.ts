import test from 'ava';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { Availability } from './availability.js';
import { History } from './history.js';
import { GENTLE } from './random-config.js';

test('without a sloppy quorum, a replica that lost its disk counts towards no quorum until it is rebuilt', async (t) => {
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: false, tampering: {} });
  const { cluster, row } = staged;
  const [emptied, isolated, coordinator] = cluster.machines;
  const [key] = staged.keys;
  if (emptied === undefined || isolated === undefined || coordinator === undefined || key === undefined)
    return t.fail();
  let isIsolated = true;
  const availability = new Availability({
    cluster,
    connectivity: {
      poll: () => undefined,
      steadySince: () => cluster.machines,
      isSteady: () => true,
      isUp: (a, b) => a === b || !isIsolated || (a !== isolated && b !== isolated),
    },
    options: GENTLE,
    rowOf: () => row,
  });
  const { host, incarnation } = coordinator;
  const request = new History(() => 60_000_000).begin({
    id: 1,
    client: 1,
    session: 1,
    host,
    incarnation,
    key,
    kind: 'put',
  });
  const violation = (): string | undefined =>
    availability.checkFailure(request, { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false });

  await staged.cut([emptied, coordinator], [isolated]);
  t.regex(violation() ?? '', /^unavailable/);
  emptied.crash('process');
  emptied.replaceDisk(undefined);
  emptied.start();
  const partition = cluster.partitionOf(key);
  await staged.until(
    'the disk loss to be known',
    () => coordinator.node?.membership.holds(emptied.id, partition, row.n) === false,
  );
  await t.throwsAsync(staged.put(coordinator, key), { message: /WriteQuorumNotMet/ });
  t.is(violation(), undefined);

  await staged.heal();
  isIsolated = false;
  await staged.settle();
  t.regex(violation() ?? '', /^unavailable/);
});
