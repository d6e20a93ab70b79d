/** The systems that benchmarks compare Cartwheel with. None of them waits for a replica before it replies. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join, sep } from 'node:path';
import { onExit } from './on-exit.js';
import { freePorts } from './ports.js';
import { infoFields, sendCommand } from './send-command.js';
import { waitUntil } from './wait.js';

const HOST = '127.0.0.1';
const READY_MS = 60_000;

export interface SystemKind {
  /** Usable as a file name. */
  readonly name: string;
  readonly description: string;
  /** The environment variable with the program's path, which `scripts/setup/run.mjs` sets. */
  readonly variable: string;
  readonly replicas: number;
  readonly args: readonly string[];
  readonly replicaArgs: (masterPort: number) => readonly string[];
}

export const REFERENCE_SYSTEMS: readonly SystemKind[] = [
  {
    name: 'redis',
    description: 'Redis, no replica or disk',
    variable: 'REDIS_8_SERVER',
    replicas: 0,
    args: ['--save', ''],
    replicaArgs: () => [],
  },
  {
    name: 'valkey',
    description: 'Valkey, two replicas',
    variable: 'VALKEY_SERVER',
    replicas: 2,
    args: ['--save', '', '--appendonly', 'yes', '--repl-diskless-sync-delay', '0'],
    replicaArgs: (port) => ['--replicaof', HOST, `${port}`],
  },
  {
    name: 'kvrocks',
    description: 'Kvrocks, two replicas',
    variable: 'KVROCKS',
    replicas: 2,
    args: [],
    replicaArgs: (port) => ['--slaveof', `${HOST} ${port}`],
  },
];

/** Throws unless the system is installed. */
export function programOf({ variable }: SystemKind): string {
  const program = process.env[variable];
  if (program === undefined) throw new Error(`${variable} is not set`);
  if (program.includes(sep) && !existsSync(program))
    throw new Error(`${variable} names ${program}, which does not exist`);
  return program;
}

/** A master and its replicas on 127.0.0.1. */
export class ReferenceSystem {
  private constructor(
    /** The master's port. */
    readonly port: number,
    private readonly children: readonly ChildProcess[],
  ) {}

  /** Starts the servers, with data under `dir`, and waits until the replicas follow the master. */
  static async start(kind: SystemKind, dir: string): Promise<ReferenceSystem> {
    const program = programOf(kind);
    const ports = await freePorts(1 + kind.replicas);
    const [master, ...replicas] = ports;
    const children = ports.map((port) => {
      const own = join(dir, `${kind.name}-${port}`);
      mkdirSync(own, { recursive: true });
      const role = port === master ? [] : kind.replicaArgs(master);
      const args = ['--port', `${port}`, '--bind', HOST, '--dir', own, ...kind.args, ...role];
      return spawn(program, args, { stdio: 'ignore' });
    });
    const system = new ReferenceSystem(master, children);
    onExit(() => system.kill());
    await waitUntil(`${kind.name} is ready`, READY_MS, async () => {
      await sendCommand(master, 'PING');
      const states = await Promise.all(replicas.map((port) => infoFields(port, 'replication')));
      return states.every((fields) => fields.get('master_link_status') === 'up') || 'a replica is not linked';
    });
    return system;
  }

  get pids(): number[] {
    return this.children.flatMap(({ pid }) => pid ?? []);
  }

  kill(): void {
    for (const child of this.children) child.kill('SIGKILL');
  }
}
