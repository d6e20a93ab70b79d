/** Debian's `redis-server`, or another, as a process of its own: what our replies are compared with. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';

const READY_MS = 120_000;

export class RedisProcess {
  private child: ChildProcess;

  private constructor(
    readonly port: number,
    private readonly folder: string,
    private readonly launch: () => ChildProcess,
  ) {
    this.child = launch();
  }

  /** Starts a server without persistence on a free port, with further options, and waits until it answers. */
  static async start(options: readonly string[] = [], program = 'redis-server'): Promise<RedisProcess> {
    const [port] = await freePorts(1);
    if (port === undefined) throw new Error('there is no free port');
    const folder = mkdtempSync(join(tmpdir(), 'cartwheel-redis-'));
    const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no', '--dir', folder];
    const redis = new RedisProcess(port, folder, () => spawn(program, [...args, ...options], { stdio: 'ignore' }));
    try {
      await redis.ready();
    } catch (error) {
      await redis.stop();
      throw error;
    }
    return redis;
  }

  /** Kills the process and starts it again, without its keys unless `options` made it keep them. */
  async restart(): Promise<void> {
    await this.kill();
    this.child = this.launch();
    await this.ready();
  }

  /** Ends the process at once and removes its folder. */
  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }

  private async ready(): Promise<void> {
    const { child } = this;
    let end: string | undefined;
    child.on('error', (error) => {
      end = error.message;
    });
    child.on('exit', (code, signal) => {
      end = `it ended with ${signal ?? code}`;
    });
    await waitUntil(
      'redis-server answers',
      READY_MS,
      async () => end !== undefined || (await sendCommand(this.port, 'PING')) === 'PONG' || 'no PONG',
    );
    if (end !== undefined) throw new Error(`${child.spawnfile}: ${end}`);
  }

  private async kill(): Promise<void> {
    const { child } = this;
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }
}
