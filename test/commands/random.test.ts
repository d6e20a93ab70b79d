/** Compares random commands with Redis, for each way of storing and replicating keys. */
import test from 'ava';
import { TestCluster } from '../integration/processes.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { compareRandom } from './random/compare.js';

const OPTIONS = { loginDelayMaxMs: 0 };
const STRICT = { ...OPTIONS, strict: true };
const ROW_PER_ELEMENT = { smallElementsMax: 0 };
/** A strict transaction cannot contain commands on a whole database. */
const ON_NAMED_KEYS =
  /^(?:string|bitmap|list|set|hash|sorted-set|geo|stream|array|hyperloglog|del|copy|rename.*|p?expire.*)$/;
const CLUSTER_SEQUENCES = byMode(2, 10);

const single = async (smallElementsMax: number) => [
  await LiveServer.start(OPTIONS, undefined, undefined, { smallElementsMax }),
];

const SETUPS: readonly [name: string, sequences: number, start: () => Promise<readonly LiveServer[]>][] = [
  ['one node', byMode(60, 200), async () => [await LiveServer.start(OPTIONS)]],
  ['one node whose collections outgrow a single row', byMode(6, 40), () => single(2)],
  ['one node with a row per element', byMode(3, 20), () => single(0)],
  [
    'three nodes with a row per element',
    CLUSTER_SEQUENCES,
    () => LiveServer.startCluster(3, { ...OPTIONS, n: 3, r: 3, w: 3 }, ROW_PER_ELEMENT),
  ],
  [
    'two nodes with N=1 and a row per element',
    CLUSTER_SEQUENCES,
    () => LiveServer.startCluster(2, { ...OPTIONS, n: 1, r: 1, w: 1 }, ROW_PER_ELEMENT),
  ],
  ['four strict nodes', CLUSTER_SEQUENCES, () => LiveServer.startCluster(4, STRICT)],
  [
    'four strict nodes with a row per element',
    CLUSTER_SEQUENCES,
    () => LiveServer.startCluster(4, STRICT, ROW_PER_ELEMENT),
  ],
];

for (const [name, sequences, start] of SETUPS) {
  test.serial(`random commands match Redis on ${name}`, async (t) => {
    const nodes = await start();
    t.teardown(async () => {
      await Promise.all(nodes.map((node) => node.stop()));
    });
    await t.notThrowsAsync(compareRandom(nodes, sequences, name.includes('strict') ? ON_NAMED_KEYS : undefined));
  });
}

longTest('random commands match Redis through three processes', async (t) => {
  const cluster = await TestCluster.start({ args: ['--login-delay-max-ms', '0'] });
  t.teardown(() => cluster.close());
  await t.notThrowsAsync(compareRandom(cluster.nodes, byMode(12, 40)));
});
