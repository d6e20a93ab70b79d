/** Three local nodes with a small `maxmemory`, and what the size benchmarks read from them. */

import { mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { withRetries } from '../../../server/client/retry.js';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { waitUntil } from '../../harness/processes/wait.js';

export const MAXMEMORY_MB = 64;
const NODES = 3;
const START_MS = 1_200_000;
const KEYS_PER_COMMAND = 200;
const COMMANDS_IN_FLIGHT = 8;
const VALUE = 'v'.repeat(100);

export class SizedCluster {
  readonly #clients: Redis[] = [];

  private constructor(
    readonly dir: string,
    readonly nodes: readonly NodeProcess[],
    private readonly consolePorts: readonly number[],
  ) {}

  /** `args` are further options for every node. */
  static async start(args: readonly string[] = []): Promise<SizedCluster> {
    const dir = mkdtempSync(join(tmpdir(), 'cartwheel-size-'));
    const free = await freePorts(3 * NODES);
    const ports = free
      .splice(0, NODES)
      .map((port, at) => ({ port, peerPort: free[2 * at], consolePort: free[2 * at + 1] }));
    const nodes = localNodes(dir, ports, ['--maxmemory', `${MAXMEMORY_MB}mb`, ...args]);
    onExit(() => {
      for (const node of nodes) node.signal('SIGKILL');
      removeDir(dir);
    });
    await startAll(nodes, START_MS);
    const cluster = new SizedCluster(
      dir,
      nodes,
      ports.map(({ consolePort }) => consolePort),
    );
    for (const node of nodes) await cluster.whenReady(node);
    return cluster;
  }

  connect({ port }: NodeProcess): Redis {
    const client = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null }).on('error', () => undefined);
    this.#clients.push(client);
    return client;
  }

  whenReady(node: NodeProcess): Promise<void> {
    return waitUntil(`node ${node.port} is ready`, START_MS, async () => {
      const response = await fetch(`http://127.0.0.1:${this.consolePorts[this.nodes.indexOf(node)]}/readyz`);
      const text = await response.text();
      return response.ok || text;
    });
  }

  /** Writes the keys with these numbers, through all nodes. */
  async fillKeys(from: number, to: number): Promise<void> {
    let next = from;
    const write = async (_: unknown, at: number): Promise<void> => {
      const client = this.connect(this.nodes[at % NODES]);
      while (next < to) {
        const first = next;
        next = Math.min(to, next + KEYS_PER_COMMAND);
        const words = Array.from({ length: next - first }, (_key, index) => [`key:${first + index}`, VALUE]).flat();
        const reply = await withRetries(() =>
          client.mset(words).then(
            () => null,
            (error: Error) => new Error(error.message),
          ),
        );
        if (reply instanceof Error) throw reply;
      }
    };
    await Promise.all(Array.from({ length: COMMANDS_IN_FLIGHT }, write));
  }

  /** The size of the files in the node's data directory, in MiB. */
  diskMb({ port }: NodeProcess): number {
    const dir = join(this.dir, `${port}`);
    const sizes = readdirSync(dir, { recursive: true, encoding: 'utf8' }).map(
      (name) => statSync(join(dir, name), { throwIfNoEntry: false })?.size ?? 0,
    );
    return sizes.reduce((sum, bytes) => sum + bytes, 0) / 2 ** 20;
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.disconnect();
    await Promise.all(this.nodes.map((node) => node.kill()));
    removeDir(this.dir);
  }
}

/** The resident memory of a running node, now or at its peak, in MiB. Needs /proc. */
export function residentMb({ pid }: NodeProcess, field: 'VmRSS' | 'VmHWM'): number {
  const [, kb] = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'latin1')) ?? [];
  return Math.round(Number(kb) / 1024);
}
