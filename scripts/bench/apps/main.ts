/** `npm run bench -- apps`: runs unmodified libraries on Redis and on clusters, checks their results and compares their speed. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import { NodeEnded } from '../../harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { RevisionError } from '../throughput/revision.js';
import { type Outcome, problemsOf } from './application-run.js';
import type { Application } from './applications.js';
import { type Options, parseOptions, USAGE } from './options.js';
import { hasPassed, LEGEND, type Result, resultTable, type Series } from './report.js';
import { type Build, baselineBuild, ClusterTarget, RedisTarget, type Target } from './targets.js';

async function measure(
  application: Application,
  targets: readonly Target[],
  { rounds, plan }: Options,
): Promise<Series[]> {
  const outcomes = targets.map((): Outcome[] => []);
  const order = [...targets.entries()];
  for (let round = 1; round <= rounds; round++) {
    for (const [index, target] of order) {
      console.error(`… ${application.name} on ${target.name}, round ${round}`);
      const outcome = await target.run(application, plan);
      for (const problem of problemsOf(outcome)) console.error(`  ${problem}`);
      outcomes[index].push(outcome);
    }
    // No target should always run during the background work that another has left.
    order.reverse();
  }
  return targets.map(({ name, isBaseline }, index) => ({ target: name, isBaseline, outcomes: outcomes[index] }));
}

async function run(options: Options): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-bench-'));
  let targets: readonly Target[] = [];
  onExit(() => {
    for (const target of targets) target.kill();
    removeDir(dir);
  });
  const builds: Build[] = [];
  for (const source of options.baselines) {
    console.error(`… preparing ${source}`);
    builds.push(await baselineBuild(source, join(dir, `revision-${builds.length}`)));
  }
  builds.push({ name: 'working tree', program: NODE_PROGRAM, nodeArgs: options.nodeArgs, isBaseline: false });

  const results: Result[] = [];
  for (const nodeCount of options.nodeCounts) {
    targets = [new RedisTarget(dir), ...builds.map((build) => new ClusterTarget(dir, build, nodeCount))];
    for (const application of options.applications) {
      results.push({ application: application.name, nodeCount, series: await measure(application, targets, options) });
    }
    for (const target of targets) target.kill();
    console.log(`\n${resultTable(results.slice(-options.applications.length))}\n`);
  }
  console.log(LEGEND);
  console.log(
    hasPassed(results) ? 'The working tree gave the same results as Redis.' : 'Failed: see the problems above.',
  );
  process.exitCode = hasPassed(results) ? 0 : 1;
  if (options.jsonPath === undefined) return;
  mkdirSync(dirname(options.jsonPath), { recursive: true });
  writeFileSync(options.jsonPath, `${JSON.stringify({ results }, undefined, 2)}\n`);
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) {
  try {
    await run(options);
  } catch (error) {
    if (!(error instanceof RevisionError || error instanceof NodeEnded)) throw error;
    console.error(error.message);
    process.exit(1);
  }
}
