/** Random writes of all types at three sites. `SITE_WRITES` selects a bulk run with that many writes in total. */
import test from 'ava';
import { byMode, IS_LONG_RUN, SEED } from '../../run-mode.js';
import { Scenario } from '../fixtures/scenario.js';
import { Prng } from '../world/prng.js';
import { DAY_MS, LOGGED, restartAll } from './linked-sites.js';
import { Clients } from './random-clients.js';
import { KINDS, SHORT_TTL_MS } from './random-models.js';
import { type RunOptions, runRandomWrites } from './random-run.js';

type Size = Pick<RunOptions, 'writes' | 'rounds' | 'nodes' | 'pipelineMax'>;

const { SITE_WRITES } = process.env;
const IS_BULK = SITE_WRITES !== undefined;
const SIZE: Size = IS_BULK
  ? { writes: Number(SITE_WRITES), rounds: 4, nodes: [3, 3, 1], pipelineMax: 20 }
  : byMode<Size>(
      { writes: 4_000, rounds: 1, nodes: [3, 1, 1], pipelineMax: 3 },
      { writes: 12_000, rounds: 2, nodes: [3, 3, 3], pipelineMax: 3 },
    );
if (!(SIZE.writes >= 1_000)) throw new RangeError('SITE_WRITES must be a number of at least 1000');

const FORMS = [
  { name: 'have one row', percent: 70, smallElementsMax: 512 },
  { name: 'have a row per element', percent: 20, smallElementsMax: 0 },
  { name: 'outgrow one row', percent: 10, smallElementsMax: 8 },
];

for (const [at, { name, percent, ...form }] of FORMS.entries()) {
  if (at > 0 && !IS_BULK && !IS_LONG_RUN) continue;
  test.serial(
    `sites: random writes survive crashes and cuts, with collections that ${name} (seed ${SEED})`,
    async (t) => {
      if (IS_BULK) t.timeout(DAY_MS);
      const writes = Math.ceil((SIZE.writes * percent) / 100);
      const { violations, ...counts } = await runRandomWrites({
        ...SIZE,
        ...form,
        seed: SEED + at,
        writes,
        onProgress,
      });
      t.log(JSON.stringify(counts));
      t.deepEqual(violations.slice(0, 20), []);
      t.true(counts.acknowledged > 0.9 * writes);
      t.true(counts.crashes >= SIZE.rounds && counts.shortCuts >= SIZE.rounds);
      t.is(counts.longCuts, SIZE.rounds);
      t.true((IS_BULK ? counts.reapedUnderLoad : counts.reaped).every((rows) => rows > 0));
    },
  );
}

test.serial('sites: a seed determines the whole run', async (t) => {
  const size: Size = { writes: 400, rounds: 1, nodes: [2, 1, 1], pipelineMax: 3 };
  const run = () => runRandomWrites({ ...size, smallElementsMax: 8, seed: SEED, onProgress });
  t.is((await run()).traceHash, (await run()).traceHash);
});

function onProgress(text: string): void {
  const { user, system } = process.cpuUsage();
  const [seconds, mebibytes] = [(user + system) / 1e6, process.memoryUsage.rss() / 2 ** 20].map(Math.round);
  if (IS_BULK) process.stderr.write(`${text} (${seconds} CPU seconds, ${mebibytes} MiB)\n`);
}

test.serial('sites: every model of the random run notices that a node has gone back to an older disk', async (t) => {
  const site = await Scenario.begin(LOGGED.keyspaces, 1);
  const clients = new Clients(new Prng(1), [site]);
  const models = KINDS.map(({ name, create }) => create(clients, name));
  const write = async (): Promise<void> => {
    for (let count = 0; count < 24; count++) {
      for (const model of models) model.write(clients.connect());
      await site.advance(20);
    }
    await site.advance(SHORT_TTL_MS);
  };
  const check = () => site.waitFor(Promise.all(models.map((model) => model.violationsAt(clients.connect()))));
  await write();
  const older = site.node(1).snapshotDisk();
  await write();
  t.deepEqual((await check()).flat(), []);
  await restartAll(site, (machine) => machine.replaceDisk(older));
  const found = await check();
  t.deepEqual(
    models.flatMap(({ key }, at) => (found[at].length === 0 ? key : [])),
    [],
  );
  for (const kind of [/lost/, /resurrected/, /stale/]) t.regex(found.join(), kind);
});
