/** Runs local processes in place of containers. Each has a loopback address, a volume, and only the variables given. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { throwIfError } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { NodeClient } from '../../../server/client/node-client.js';
import type { ClusterStatus } from '../../../server/monitoring/status/status-fields.js';
import { CATCH_UP_MS, LONG_TIMEOUTS_ENV, READY_MS, temporaryDir } from '../processes.js';

export type Variables = Readonly<Record<string, string>>;

interface Run {
  readonly child: ChildProcess;
  readonly exitCode: Promise<number | null>;
}

const FAKE_DNS = new URL('./fake-dns.js', import.meta.url);

export class Container {
  /** The output of all its processes. */
  output = '';
  readonly main: Run;
  readonly #runs: Run[] = [];

  constructor(
    readonly ip: string,
    args: readonly string[],
    readonly variables: Variables,
  ) {
    this.main = this.exec(['cartwheel', ...args]);
  }

  exec([program, ...args]: readonly string[]): Run {
    if (program !== 'cartwheel' && program !== 'node') throw new Error(`the image has no program ${program}`);
    const words = program === 'node' ? args : [...nodeFlags(), NODE_PROGRAM, ...args];
    const child = spawn(process.execPath, ['--import', FAKE_DNS.href, ...words], { env: this.variables });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        this.output += chunk;
      });
    }
    const run = { child, exitCode: new Promise<number | null>((resolve) => child.on('close', resolve)) };
    this.#runs.push(run);
    return run;
  }

  connect(port = Number(this.variables.CARTWHEEL_PORT)): Promise<NodeClient> {
    const { TEST_USER: user = 'default', CARTWHEEL_REQUIREPASS: password = '' } = this.variables;
    const credentials = { user, password };
    return NodeClient.open({ host: this.ip, port, credentials, tls: undefined });
  }

  async call(...args: readonly string[]): Promise<string> {
    const client = await this.connect();
    return String(throwIfError(await client.call(...args).finally(() => client.close())));
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.call('DYNAMO', 'STATUS'));
  }

  logs(pattern: RegExp): Promise<void> {
    return waitUntil(`the node logs ${pattern}`, READY_MS, () => pattern.test(this.output) || 'it has not');
  }

  stop(): Promise<number | null> {
    this.main.child.kill('SIGTERM');
    return this.main.exitCode;
  }

  async kill(): Promise<void> {
    for (const { child } of this.#runs) child.kill('SIGKILL');
    await Promise.all(this.#runs.map(({ exitCode }) => exitCode));
  }
}

export class ContainerHost {
  readonly #dir = temporaryDir();
  readonly #dnsFile = join(this.#dir, 'dns.json');
  readonly #subnet = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  readonly #started: Container[] = [];
  #addressCount = 0;

  constructor(t: ExecutionContext) {
    this.publish({});
    t.teardown(async () => {
      await Promise.all(this.#started.map((container) => container.kill()));
      if (!t.passed) for (const { ip, output } of this.#started.slice(-5)) t.log(ip, output.slice(-2000));
      removeDir(this.#dir);
    });
  }

  newAddress(): string {
    return `${this.#subnet}.${++this.#addressCount}`;
  }

  /** Replaces all DNS records. */
  publish(records: Variables): void {
    writeFileSync(`${this.#dnsFile}.new`, JSON.stringify(records));
    renameSync(`${this.#dnsFile}.new`, this.#dnsFile);
  }

  /** Returns the directory of a volume. */
  volume(name: string): string {
    const dir = join(this.#dir, name);
    mkdirSync(dir, { recursive: true });
    return dir;
  }

  /** Overrides `bind` and `dir`, because the processes share a network and a file system. */
  run(volume: string, ip: string, args: readonly string[], variables: Variables): Container {
    const isolation = { CARTWHEEL_BIND: ip, CARTWHEEL_DIR: this.volume(volume), FAKE_DNS_FILE: this.#dnsFile };
    const container = new Container(ip, args, { ...LONG_TIMEOUTS_ENV, ...variables, ...isolation });
    this.#started.push(container);
    return container;
  }
}

/** Waits until exactly these nodes form a healthy cluster in which no data moves. */
export async function settled(containers: readonly Container[]): Promise<void> {
  for (const container of containers) {
    await waitUntil(`${containers.length} nodes have settled`, CATCH_UP_MS, async () => {
      const { nodes, faults, agreed } = await container.status();
      const isIdle = nodes.every((node) => node.state === 'member' && node.toReceive + node.toHandOver === 0);
      const isHealthy = agreed && faults.length === 0 && nodes.length === containers.length;
      return (isIdle && isHealthy) || JSON.stringify({ faults, nodes });
    });
  }
}
