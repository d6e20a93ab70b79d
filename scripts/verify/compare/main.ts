/**
 * Sends random commands to real nodes and to Redis 8.8, and compares every reply and keyspace event. Exits with 1 on
 * any mismatch.
 */

import { randomMismatches } from '../../../test/commands/random/compare.js';
import { SEQUENCE_COMMANDS } from '../../../test/commands/random/sequences.js';
import { TestCluster } from '../../../test/integration/processes.js';
import { decimal, integer, oneOf, text, toggle, ValueFlag, type Values } from '../../harness/flags.js';
import { defineScript, progress } from '../../harness/script.js';

/** Every sequence runs `FLUSHALL` and `KEYS`, whose cost grows with the number of partitions. */
const NODE_ARGS = ['--partitions', '16', '--login-delay-max-ms', '0'];

const PROGRESS_SEQUENCES = 500;
/** With `--minutes`, the time is checked after this many sequences. */
const TIMED_SEQUENCES = 20;
const KINDS = ['one-by-one', 'pipelines', 'in-turn'].flatMap((way) => [way, `${way}/2`, `${way}/3`]);

const FLAGS = {
  commands: integer(`random commands, in sequences of ${SEQUENCE_COMMANDS}`, 1, 2 ** 31).or(100_000),
  runs: integer('the number of sequences, instead of --commands'),
  minutes: decimal('continue with further seeds for this long', 0),
  nodes: integer('cluster sizes', 1, 4).list().or([1, 3]),
  seed: integer('seed of the first sequence; later ones count up', -(2 ** 31), 2 ** 32).or(1),
  only: new ValueFlag('REGEX', 'only commands whose name or group matches', (source) => new RegExp(source, 'i')),
  'no-events': toggle('leave keyspace events off'),
  kind: oneOf('deprecated: in-turn means --nodes 3, others --nodes 1; runs mix pipelines and protocols', KINDS),
  path: text('PATH', 'deprecated: means --runs 1, because a seed identifies its sequence'),
};

function onProgress(count: number): void {
  if (count % PROGRESS_SEQUENCES === 0) progress(`${count * SEQUENCE_COMMANDS} commands`);
}

async function compare(nodeCount: number, minutes: number, flags: Values<typeof FLAGS>): Promise<void> {
  const usual = flags.minutes === undefined ? Math.ceil(flags.commands / SEQUENCE_COMMANDS) : TIMED_SEQUENCES;
  const sequences = flags.path === undefined ? (flags.runs ?? usual) : 1;
  const run = { sequences, only: flags.only, hasEvents: !flags['no-events'], shrinks: true, onProgress };
  const cluster = await TestCluster.start({ nodeCount, args: NODE_ARGS });
  try {
    const endMs = performance.now() + minutes * 60_000;
    let [done, mismatches] = [0, 0];
    do {
      for await (const mismatch of randomMismatches(cluster.ports, { ...run, seed: flags.seed + done })) {
        console.log(mismatch);
        mismatches++;
      }
      done += sequences;
    } while (performance.now() < endMs);
    console.log(
      `${nodeCount} node(s), ${done * SEQUENCE_COMMANDS} random commands: ${mismatches} of ${done} sequences differ`,
    );
    if (mismatches > 0) process.exitCode = 1;
  } finally {
    await cluster.close();
  }
}

await defineScript(FLAGS, async (flags) => {
  const counts = flags.kind === undefined ? flags.nodes : [flags.kind.startsWith('in-turn') ? 3 : 1];
  for (const count of counts) await compare(count, (flags.minutes ?? 0) / counts.length, flags);
})('Usage: npm run compare -- [OPTIONS]', process.argv.slice(2));
