import { type ChildProcess, spawn } from 'node:child_process';
import { sendCommand } from './send-command.js';
import { waitUntil } from './wait.js';

/** A redis-server on 127.0.0.1 with persistence disabled, used as the baseline for comparisons. */
export class RedisServer {
  readonly port: number;
  readonly #child: ChildProcess;

  private constructor(port: number, child: ChildProcess) {
    this.port = port;
    this.#child = child;
  }

  /** Starts the server in `dir`, without waiting for it to be ready. */
  static launch(port: number, dir: string, options: readonly string[] = []): RedisServer {
    const args = ['--port', port, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no', '--dir', dir];
    return new RedisServer(port, spawn('redis-server', [...args.map(String), ...options], { stdio: 'ignore' }));
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Waits until the server answers PING. Rejects if redis-server is not installed. */
  async ready(deadlineMs: number): Promise<void> {
    const failed = new Promise<never>((_, reject) => this.#child.once('error', reject));
    const responds = waitUntil(
      'redis-server is ready',
      deadlineMs,
      async () => (await sendCommand(this.port, 'PING')) === 'PONG' || 'no PONG',
    );
    await Promise.race([responds, failed]);
  }

  kill(): void {
    this.#child.kill();
  }
}
