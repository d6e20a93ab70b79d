/** Sends random commands to real nodes and to Redis 8.8, and compares every reply and keyspace event. Exits with 1 on any mismatch. */
import { randomMismatches } from '../../../test/commands/random/compare.js';
import { SEQUENCE_COMMANDS } from '../../../test/commands/random/sequences.js';
import { TestCluster } from '../../../test/integration/processes.js';
import { orUsage } from '../../harness/processes/command-line.js';
import { type Plan, readPlan, USAGE } from './plan.js';

/** Every sequence runs `FLUSHALL` and `KEYS`, whose cost grows with the number of partitions. */
const NODE_ARGS = ['--partitions', '16', '--login-delay-max-ms', '0'];

const PROGRESS_SEQUENCES = 500;

function onProgress(count: number): void {
  if (count % PROGRESS_SEQUENCES === 0)
    console.error(`${count * SEQUENCE_COMMANDS} commands after ${Math.round(process.uptime())} s`);
}

async function compare(nodeCount: number, { run }: Plan): Promise<void> {
  const cluster = await TestCluster.start({ nodeCount, args: NODE_ARGS });
  try {
    let mismatches = 0;
    for await (const text of randomMismatches(cluster.ports, { ...run, onProgress })) {
      console.log(text);
      mismatches++;
    }
    console.log(
      `${nodeCount} node(s), ${run.sequences * SEQUENCE_COMMANDS} random commands: ${mismatches} of ${run.sequences} sequences differ`,
    );
    if (mismatches > 0) process.exitCode = 1;
  } finally {
    await cluster.close();
  }
}

const plan = orUsage(readPlan(), USAGE);
if (plan !== undefined) for (const nodeCount of plan.nodeCounts) await compare(nodeCount, plan);
