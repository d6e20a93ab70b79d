/** Three local nodes with a small `maxmemory`, and what the size benchmarks read from them. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { withRetries } from '../../../server/client/retry.js';
import { Cluster, whenReady } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { removeDir } from '../../harness/processes/remove-dir.js';

export const MAXMEMORY_MB = 64;
const NODES = 3;
const KEYS_PER_COMMAND = 200;
const COMMANDS_IN_FLIGHT = 8;
const VALUE = 'v'.repeat(100);

export class SizedCluster {
  readonly #clients: Redis[] = [];

  private constructor(
    readonly dir: string,
    readonly nodes: readonly NodeProcess[],
  ) {}

  /** `args` are further options for every node. */
  static async start(args: readonly string[] = []): Promise<SizedCluster> {
    const { dir, nodes } = await Cluster.start(NODES, ['--maxmemory', `${MAXMEMORY_MB}mb`, ...args], {
      hasConsole: true,
    });
    for (const node of nodes) await whenReady(node);
    return new SizedCluster(dir, nodes);
  }

  connect({ port }: NodeProcess): Redis {
    const client = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null }).on('error', () => undefined);
    this.#clients.push(client);
    return client;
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
