import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { RedisServer } from '../../scripts/harness/processes/redis-server.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { Attackers, type AttackPlan } from './attackers.js';
import { type Beside, seenBeside, startTargets } from './campaign.js';
import { respAttacks } from './resp-attacks.js';

const SERVERS = 2;
const READY_MS = 60_000;

/** What well-behaved clients see of a server. */
export interface ServerBeside {
  readonly server: string;
  readonly beside: Beside;
}

/**
 * Measures what well-behaved clients see of two redis-servers under the same attacks, and of nodes that are not
 * attacked. The latter shows the delays that come from the machine itself, whose few cores the attackers share. Replies
 * to the attackers are not checked.
 */
export async function besideRedis(plan: AttackPlan): Promise<readonly ServerBeside[]> {
  const cluster = await startTargets();
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-fuzz-'));
  const ports = await freePorts(SERVERS);
  const servers = ports.map((port) => RedisServer.launch(port, folder));
  try {
    await Promise.all(servers.map((server) => server.ready(READY_MS)));
    const attackers = new Attackers(plan, respAttacks, ports, () => undefined);
    const seen = await seenBeside([...ports, ...cluster.ports], plan.durationMs, () => attackers.run());
    return seen.map((beside, at) => ({
      server: at < SERVERS ? `redis-server ${at + 1}` : `node ${at - SERVERS + 1}, which is let alone`,
      beside,
    }));
  } finally {
    await cluster.close();
    for (const server of servers) server.kill();
    removeDir(folder);
  }
}
