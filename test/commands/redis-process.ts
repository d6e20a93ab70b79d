/** Runs a Redis server (by default Debian's) as a child process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';

const READY_MS = 120_000;

export class RedisProcess {
  #child: ChildProcess;

  private constructor(
    readonly port: number,
    private readonly dir: string,
    private readonly launch: () => ChildProcess,
  ) {
    this.#child = launch();
  }

  /** Starts a server without persistence on a free port, with further options, and waits until it answers. */
  static async start(options: readonly string[] = [], program = 'redis-server'): Promise<RedisProcess> {
    const [port] = await freePorts(1);
    if (port === undefined) throw new Error('there is no free port');
    const dir = mkdtempSync(join(tmpdir(), 'cartwheel-redis-'));
    const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no', '--dir', dir];
    const redis = new RedisProcess(port, dir, () => spawn(program, [...args, ...options], { stdio: 'ignore' }));
    try {
      await redis.#ready();
    } catch (error) {
      await redis.stop();
      throw error;
    }
    return redis;
  }

  /** Kills and restarts the process. Keys are lost unless `options` enabled persistence. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#child = this.launch();
    await this.#ready();
  }

  /** Kills the process and removes its directory. */
  async stop(): Promise<void> {
    await this.#kill();
    rmSync(this.dir, { recursive: true, force: true });
  }

  async #ready(): Promise<void> {
    const child = this.#child;
    let end: string | undefined;
    child.on('error', (error) => {
      end = error.message;
    });
    child.on('exit', (code, signal) => {
      end = `exited with ${signal ?? code}`;
    });
    await waitUntil(
      'redis-server answers',
      READY_MS,
      async () => end !== undefined || (await sendCommand(this.port, 'PING')) === 'PONG' || 'no PONG',
    );
    if (end !== undefined) throw new Error(`${child.spawnfile}: ${end}`);
  }

  async #kill(): Promise<void> {
    const child = this.#child;
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }
}
