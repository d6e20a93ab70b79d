/**
 * `npm run bench -- apps`: runs unmodified libraries on Redis and on clusters, checks their results and compares their
 * speed.
 */

import { integer, oneOf, someOf, text, toggle, UsageError, ValueFlag, type Values } from '../../harness/flags.js';
import { defineScript, JSON_FLAG, saveJson } from '../../harness/script.js';
import type { Outcome } from './application-run.js';
import { APPLICATIONS } from './applications.js';
import { CLIENTS, type ClientName } from './programs/life.js';
import { hasPassed, LEGEND, type Result, resultTable } from './report.js';
import { baseline, Lineup, REDIS, withoutClaims, workingTree } from './targets.js';

const NAMES = APPLICATIONS.map(({ name }) => name);
const NODES_MAX = 16;
const IDLE_MS = 1000;
const FLAGS = {
  only: someOf('applications', NAMES),
  nodes: integer('cluster sizes', 1, NODES_MAX).list().or([3, 5]),
  backlog: integer('jobs or requests in the backlog; the burst is a tenth of that', 1, 1_000_000).or(20_000),
  rounds: integer('runs per application, alternating between the servers; medians are shown', 1, 100).or(1),
  compare: text('REV', 'also run this git revision, or the built checkout in this directory').repeated(),
  'without-claims': toggle('also run a copy of the working tree that claims no prefixes'),
  client: oneOf(
    'what the Node.js applications import; with cartwheel, only the working tree uses cartwheel/ioredis, and the others ioredis',
    CLIENTS,
  ).or('default'),
  option: new ValueFlag('NAME=VALUE', 'an option for the nodes of the working tree only', nodeArgsOf).repeated(),
  'stall-seconds': integer('end a run that makes no progress for this long', 1, 3600).or(60),
  json: JSON_FLAG,
};

function nodeArgsOf(option: string): string[] {
  if (!/^\w[\w-]*=/.test(option)) throw new UsageError('expected NAME=VALUE');
  return `--${option}`.split(/=(.*)/s, 2);
}

async function run(options: Values<typeof FLAGS>): Promise<void> {
  const targets = [REDIS];
  for (const source of options.compare) targets.push(await baseline(source));
  if (options['without-claims']) targets.push(withoutClaims());
  targets.push({ ...workingTree(options.option.flat()), client: options.client });
  const applications = APPLICATIONS.filter(({ name }) => options.only.includes(name));
  const client: ClientName = options.client === 'default' ? 'default' : 'ioredis';
  const plan = { client, backlog: options.backlog, idleMs: IDLE_MS, stallMs: options['stall-seconds'] * 1000 };
  const results: Result[] = [];
  for (const nodeCount of options.nodes) {
    const lineup = new Lineup(targets, nodeCount, plan);
    for (const application of applications) {
      const rounds: Outcome[][] = [];
      while (rounds.length < options.rounds) rounds.push(await lineup.runRound(application, rounds.length));
      const series = targets.map(({ name, isBaseline }, at) => ({
        target: name,
        isBaseline,
        outcomes: rounds.map((round) => round[at]),
      }));
      results.push({ application: application.name, nodeCount, series });
      saveJson(options.json, { results });
    }
    await lineup.stop();
    console.log(`\n${resultTable(results.slice(-applications.length))}\n`);
  }
  console.log(LEGEND);
  console.log(
    hasPassed(results) ? 'The working tree gave the same results as Redis.' : 'Failed: see the problems above.',
  );
  process.exitCode = hasPassed(results) ? 0 : 1;
}

export const script = defineScript(FLAGS, run);
