import test from 'ava';
import { add, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

for (const origin of ['the leader', 'another node'] as const) {
  test.serial(`with W = 1, a transaction at ${origin} does not keep half of one that a crash undoes`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1, durability: 'log' }], 3);
    const [leader, other] = scenario.machines;
    const keyAt = (machine: typeof leader, prefix: string): string => {
      for (let at = 0; ; at++)
        if (scenario.small.cluster.primariesOf(prefix + at, 1)[0] === machine) return prefix + at;
    };
    const [source, near, far] = [keyAt(leader, 'a'), keyAt(leader, 'b'), keyAt(other, 'c')];
    const transfer = (machine: typeof leader, target: string) =>
      scenario.transact(machine, [source, target], async (within) => {
        add(within, source, -1);
        add(within, target, 1);
      });
    for (const key of [source, near, far]) await scenario.run(leader, 'incrby', key, '10');
    await scenario.advance(3_000);
    Object.assign(leader.incarnation?.store ?? {}, { write: () => undefined });
    const first = transfer(leader, near);
    await scenario.advance(10);
    transfer(origin === 'the leader' ? leader : other, far);
    await scenario.advance(100);
    t.is(first.answer, undefined);
    leader.crash('process');
    leader.start();
    await scenario.advance(15_000);
    let sum = 0;
    for (const key of [source, near, far]) sum += Number(await scenario.run(other, 'get', key));
    t.is(sum, 30);
  });
}
