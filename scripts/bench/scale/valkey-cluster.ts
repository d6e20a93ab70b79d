/** Valkey Cluster on 127.0.0.1. Each shard is a master with the replicas and options of the Valkey reference system. */

import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { scratchDir } from '../../harness/processes/launcher.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { programOf, REFERENCE_SYSTEMS } from '../../harness/processes/reference-systems.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import type { Servers } from '../apps/application-run.js';

const HOST = '127.0.0.1';
const READY_MS = 60_000;
const VALKEY = REFERENCE_SYSTEMS.find(({ name }) => name === 'valkey') ?? assert.fail('Valkey is not listed');
/** A failover on a busy machine would move a shard away from its clients. */
const CLUSTER_ARGS = ['--cluster-enabled', 'yes', '--cluster-replica-no-failover', 'yes'];

interface Member {
  readonly port: number;
  readonly busPort: number;
  readonly pid: number;
}

/** Returns the ports of the masters and the ids of all processes, once the cluster serves every slot. */
export async function startValkeyCluster(shardCount: number): Promise<Servers> {
  const members: Member[] = [];
  while (members.length < shardCount * (1 + VALKEY.replicas)) members.push(await startMember());
  const [masters, replicas] = [members.slice(0, shardCount), members.slice(shardCount)];
  const firstSlotOf = (shard: number): number => Math.floor((shard * SLOT_COUNT) / shardCount);
  for (const [shard, { port }] of masters.entries()) {
    await sendCommand(port, 'CLUSTER', 'ADDSLOTSRANGE', `${firstSlotOf(shard)}`, `${firstSlotOf(shard + 1) - 1}`);
    await sendCommand(port, 'CLUSTER', 'SET-CONFIG-EPOCH', `${shard + 1}`);
  }
  for (const { port, busPort } of members.slice(1))
    await sendCommand(members[0].port, 'CLUSTER', 'MEET', HOST, `${port}`, `${busPort}`);
  for (const [at, { port }] of replicas.entries()) {
    const masterId = String(await sendCommand(masters[at % shardCount].port, 'CLUSTER', 'MYID'));
    await waitForReply(port, ['CLUSTER', 'REPLICATE', masterId], 'OK');
  }
  for (const { port } of replicas) await waitForReply(port, ['INFO', 'replication'], 'master_link_status:up');
  for (const { port } of members) await waitForReply(port, ['CLUSTER', 'INFO'], 'cluster_state:ok');
  return { ports: masters.map(({ port }) => port), pids: members.map(({ pid }) => pid) };
}

async function startMember(): Promise<Member> {
  const [port, busPort] = await freePorts(2);
  const own = ['--port', `${port}`, '--cluster-port', `${busPort}`, '--bind', HOST, '--dir', scratchDir()];
  const child = spawn(programOf(VALKEY), [...own, ...VALKEY.args, ...CLUSTER_ARGS], { stdio: 'ignore' });
  onExit(() => child.kill('SIGKILL'));
  await once(child, 'spawn');
  await waitForReply(port, ['PING'], 'PONG');
  return { port, busPort, pid: child.pid ?? assert.fail('a spawned process has an id') };
}

/** Repeats a command until its reply contains `expected`. */
function waitForReply(port: number, command: readonly string[], expected: string): Promise<void> {
  const isReached = async (): Promise<true | string> =>
    String(await sendCommand(port, ...command)).includes(expected) || 'not yet';
  return waitUntil(`Valkey on port ${port} answers ${command.join(' ')} with ${expected}`, READY_MS, isReached);
}
