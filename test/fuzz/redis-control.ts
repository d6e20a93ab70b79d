import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../scripts/harness/processes/redis-server.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { Attackers, type AttackPlan } from './attackers.js';
import { measureLatencies, type PhaseLatencies, startTargets } from './campaign.js';
import { respAttacks } from './resp-attacks.js';

const SERVERS = 2;
const READY_MS = 60_000;

/** A well-behaved client's latencies on one server. */
export interface ServerLatencies {
  readonly server: string;
  readonly latencies: PhaseLatencies;
}

/**
 * Control experiment: measures client latency on two redis-servers under the same attacks, and on nodes that are not
 * attacked. The latter shows the delay caused by sharing CPU cores with the attackers. Replies to the attackers are not
 * checked.
 */
export async function measureRedisControl(plan: AttackPlan): Promise<readonly ServerLatencies[]> {
  const cluster = await startTargets();
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-fuzz-'));
  const ports = await freePorts(SERVERS);
  const servers = ports.map((port) => RedisServer.launch(port, dir));
  try {
    await Promise.all(servers.map((server) => server.ready(READY_MS)));
    const attackers = new Attackers(plan, respAttacks, ports, () => undefined);
    const seen = await measureLatencies([...ports, ...cluster.ports], plan.durationMs, () => attackers.run());
    return seen.map((latencies, at) => ({
      server: at < SERVERS ? `redis-server ${at + 1}` : `node ${at - SERVERS + 1} (not attacked)`,
      latencies,
    }));
  } finally {
    await cluster.close();
    for (const server of servers) server.kill();
    removeDir(dir);
  }
}
