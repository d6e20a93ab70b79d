/**
 * Runs an image without a container engine. The entry point is process 1 of its own namespace, and has the image's user
 * and variables, no capabilities, and a read-only root.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { ExecutionContext } from 'ava';
import { type ProgramResult, runProgram } from '../processes.js';
import type { Variables } from './containers.js';
import type { Image } from './image.js';

/** Takes the root, the volume and a command. The mounts vanish with the namespace. */
const MOUNT_AND_RUN = `set -e
root=$1 volume=$2
shift 2
mount --bind -o ro "$root" "$root"
mount --bind "$volume" "$root/data"
mount -t proc proc "$root/proc"
mount --bind -o ro /sys "$root/sys"
mount -t tmpfs tmpfs "$root/tmp"
mount -t tmpfs tmpfs "$root/dev"
for device in null urandom; do touch "$root/dev/$device"; mount --bind /dev/$device "$root/dev/$device"; done
exec "$@"`;

export interface RunOptions {
  /** The directory to mount at /data. */
  readonly volume: string;
  readonly variables: Variables;
  readonly args?: readonly string[];
  /** Gives the container its own network, which has only a loopback interface. */
  readonly isOffline?: boolean;
}

export class ImageContainer {
  output = '';
  readonly exitCode: Promise<number | null>;
  readonly #parentPid: number | undefined;
  /** The command that drops to the image's user, root and variables. */
  readonly #enter: readonly string[];
  #hasEnded = false;

  constructor(
    t: ExecutionContext,
    private readonly image: Image,
    { volume, variables, args = [], isOffline = false }: RunOptions,
  ) {
    const { User, Env, Entrypoint, WorkingDir } = image.config;
    const assignments = [...Env, ...Object.entries(variables).map((entry) => entry.join('='))];
    this.#enter = ['chroot', `--userspec=${User}`, image.root, '/usr/bin/env', '-iC', WorkingDir, ...assignments];
    const child = spawn('unshare', [
      ...['--mount', '--pid', '--fork', ...(isOffline ? ['--net'] : [])],
      ...['sh', '-c', `${isOffline ? 'ip link set lo up\n' : ''}${MOUNT_AND_RUN}`, 'sh', image.root, volume],
      ...[...this.#enter, ...Entrypoint, ...args],
    ]);
    this.#parentPid = child.pid;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        this.output += chunk;
      });
    }
    child.on('exit', () => {
      this.#hasEnded = true;
    });
    this.exitCode = new Promise((resolve) => child.on('close', resolve));
    t.teardown(async () => {
      await this.stop('SIGKILL');
      if (!t.passed) t.log(this.output.slice(-2000));
    });
  }

  /** Runs a command in the container, as `docker exec` does. */
  exec(...command: readonly string[]): Promise<ProgramResult> {
    return runProgram('nsenter', ['--target', this.#pid, '--mount', '--pid', '--net', ...this.#enter, ...command]);
  }

  async isHealthy(): Promise<boolean> {
    return (await this.exec('sh', '-c', this.image.config.Healthcheck.Test[1])).code === 0;
  }

  /** Signals only process 1, as a container engine does. */
  stop(signal = this.image.config.StopSignal): Promise<number | null> {
    const pid = this.#hasEnded ? 0 : this.#pid;
    if (pid > 0) process.kill(pid, signal);
    return this.exitCode;
  }

  /** The id of process 1 outside the container, or 0. */
  get #pid(): number {
    return Number(readFileSync(`/proc/${this.#parentPid}/task/${this.#parentPid}/children`, 'utf8'));
  }
}
