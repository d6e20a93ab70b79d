/** Starts nodes on the data directories that released versions wrote. `released/README.md` describes the archives. */
import { execFileSync } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ExecutionContext } from 'ava';
import { localNodes, type NodePorts, startAll } from '../../scripts/harness/processes/local-nodes.js';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { LONG_TIMEOUTS, READY_MS, temporaryDir } from './processes.js';

const RELEASED = new URL('../../../test/integration/released/', import.meta.url);

type ArchivedNode = readonly [directory: string, ports: NodePorts];

interface Fixture {
  readonly archive: string;
  readonly secret: string;
  readonly nodes: readonly ArchivedNode[];
}

/** The nodes `n1` to `n3` of an archive. Their ports are fixed, because the stored membership contains them. */
export function threeNodes(basePort: number): readonly ArchivedNode[] {
  return [1, 2, 3].map((n) => [`n${n}`, { port: basePort + n, peerPort: basePort + 10 + n }] as const);
}

export function archivePath(archive: string): string {
  return fileURLToPath(new URL(archive, RELEASED));
}

/** Unpacks an archive, starts a node on each data directory, and waits until all of them serve reads. */
export async function startReleased(
  t: ExecutionContext,
  fixture: Fixture,
  args: readonly string[] = [],
): Promise<readonly NodeProcess[]> {
  const dir = temporaryDir();
  execFileSync('tar', ['xzf', archivePath(fixture.archive), '-C', dir]);
  writeFileSync(join(dir, 'cluster-secret'), fixture.secret);
  for (const [directory, { port }] of fixture.nodes) renameSync(join(dir, directory), join(dir, `${port}`));
  const ports = fixture.nodes.map(([, own]) => own);
  const nodes = localNodes(dir, ports, [...LONG_TIMEOUTS, ...args]);
  t.teardown(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    removeDir(dir);
  });
  await startAll(nodes, READY_MS);
  for (const { port } of nodes) await waitUntilValidated(port);
  return nodes;
}

/**
 * After downtime longer than the tombstone grace period, a node rejects reads until it has validated its partitions.
 */
function waitUntilValidated(port: number): Promise<void> {
  return waitUntil(`node ${port} has validated its partitions`, READY_MS, async () => {
    const remaining = await infoField(port, 'healing', 'partitions_unsettled');
    return remaining === '0' || `${remaining} remain`;
  });
}
