import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type Fill, UNFINISHED } from '../import-export/new-file.js';
import { writerTo } from '../import-export/stream-output.js';
import type { BackupStore } from './backup-store.js';
import { rcloneEnvironment } from './rclone-settings.js';

interface Running {
  readonly child: ChildProcessByStdio<Writable, Readable, null>;
  readonly ended: Promise<void>;
}

/** As in rclone, a colon before the first slash marks a remote. */
export function isRemote(place: string): boolean {
  return /^[^/]*:/.test(place);
}

/** A directory of an rclone remote, such as `s3:bucket/path`. */
export class RcloneStore implements BackupStore {
  readonly #dir: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(remote: string) {
    this.#dir = /[:/]$/.test(remote) ? remote : `${remote}/`;
    this.#env = rcloneEnvironment(remote, process.env);
  }

  async write<T>(name: string, fill: Fill<T>): Promise<T> {
    const { child, ended } = this.#start('rcat', name + UNFINISHED);
    child.stdout.resume();
    try {
      const result = await fill(writerTo(child.stdin, 'rclone'));
      child.stdin.end();
      await ended;
      await this.rename(name + UNFINISHED, name);
      return result;
    } catch (error) {
      child.stdin.destroy();
      // If rclone has failed, that is the cause. Otherwise it has stored the partial upload.
      await ended;
      await this.remove(name + UNFINISHED).catch(() => undefined);
      throw error;
    }
  }

  read(name: string): AsyncIterable<Buffer> {
    return this.#outputOf('cat', name);
  }

  async list(): Promise<string[]> {
    return (await buffer(this.#outputOf('lsf', ''))).toString().split('\n');
  }

  async rename(from: string, to: string): Promise<void> {
    await buffer(this.#outputOf('moveto', from, to));
  }

  async remove(name: string): Promise<void> {
    await buffer(this.#outputOf('deletefile', name));
  }

  /** `ended` rejects unless rclone exits with 0. The error omits the paths, because a remote can contain credentials. */
  #start(command: string, ...names: readonly string[]): Running {
    const args = [command, '--', ...names.map((name) => this.#dir + name)];
    const child = spawn('rclone', args, { env: this.#env, stdio: ['pipe', 'pipe', 'inherit'] });
    const ended = new Promise<void>((resolve, reject) => {
      child.on('error', ({ message }) => reject(new Error(`cannot run rclone, which a remote needs: ${message}`)));
      child.on('close', (code, signal) =>
        code === 0 ? resolve() : reject(new Error(`rclone ${command} failed with ${signal ?? `exit code ${code}`}`)),
      );
    });
    // The caller awaits it later.
    ended.catch(() => undefined);
    return { child, ended };
  }

  async *#outputOf(command: string, ...names: readonly string[]): AsyncGenerator<Buffer> {
    const { child, ended } = this.#start(command, ...names);
    child.stdin.destroy();
    yield* child.stdout;
    await ended;
  }
}
