import test from 'ava';
import { longTest } from '../../long-test.js';
import type { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { PEER_PORT } from './machine.js';
import { WideArea } from './wide-area.js';

const DAY_MS = 86_400_000;

/** Returns the time that a connection between two sites takes to open, or Infinity if it fails. */
function connectMs({ network }: WideArea, from: Scenario, to: Scenario): Promise<number> {
  const transport = network.transportOf(from.node(1).host, { alive: true, frozenUntilUs: 0 });
  const startMs = from.nowMs;
  return from.waitFor(
    new Promise((resolve) => {
      transport.dial(
        { host: to.node(2).host, port: PEER_PORT },
        {
          opened: () => resolve(from.nowMs - startMs),
          received: () => undefined,
          closed: () => resolve(Number.POSITIVE_INFINITY),
        },
      );
    }),
  );
}

test.serial('sites have their own rings, actors and data, and a long round trip between them', async (t) => {
  const area = new WideArea(1);
  const a = await area.add('a');
  const b = await area.add('b', { nodes: 5, partitionCount: 32, keyspaces: [{ ...ROW, n: 5, r: 3, w: 3 }] });
  t.is(await a.run(a.node(1), 'incrby', 'key', '1'), '1');
  t.is(await b.run(b.node(1), 'incrby', 'key', '5'), '5');
  const actors = [a, b].flatMap(({ machines }) =>
    machines.map(({ node }) => node?.replica.mintingActor(null).toString('hex')),
  );
  t.is(new Set(actors).size, 8);
  t.is(await connectMs(area, a, a), 1);
  const remoteMs = await connectMs(area, a, b);
  t.true(remoteMs > 50 && remoteMs <= 201, `${remoteMs} ms`);
});

longTest('a cut of two days separates only its two sites, and both keep serving', async (t) => {
  const area = new WideArea(2);
  const [a, b, c] = [await area.add('a'), await area.add('b'), await area.add('c')];
  const connects = async (from: Scenario, to: Scenario) => Number.isFinite(await connectMs(area, from, to));
  area.cut(a, c, 2 * DAY_MS);
  await area.skip(DAY_MS);
  t.deepEqual([await connects(a, c), await connects(c, a), await connects(a, b)], [false, false, true]);
  for (const site of [a, c]) t.is(await site.run(site.node(1), 'incrby', 'key', '1'), '1');
  await area.skip(DAY_MS);
  t.true(await connects(a, c));
});
