import { spawn } from 'node:child_process';
import { buffer } from 'node:stream/consumers';
import { type Fill, UNFINISHED } from '../import-export/new-file.js';
import { writerTo } from '../import-export/stream-output.js';
import type { BackupStore } from './backup-store.js';

/** As in rclone, a colon before the first slash marks a remote. */
export function isRemote(place: string): boolean {
  return /^[^/]*:/.test(place);
}

/** A directory of an rclone remote, such as `s3:bucket/path`. */
export class RcloneStore implements BackupStore {
  readonly #dir: string;

  constructor(remote: string) {
    this.#dir = /[:/]$/.test(remote) ? remote : `${remote}/`;
  }

  async write<T>(name: string, fill: Fill<T>): Promise<T> {
    const unfinished = this.#dir + name + UNFINISHED;
    const { child, ended } = start('rcat', unfinished);
    child.stdout.resume();
    try {
      const result = await fill(writerTo(child.stdin, 'rclone'));
      child.stdin.end();
      await ended;
      await run('moveto', unfinished, this.#dir + name);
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
    return outputOf('cat', this.#dir + name);
  }

  async list(): Promise<string[]> {
    return (await run('lsf', this.#dir)).split('\n');
  }

  async remove(name: string): Promise<void> {
    await run('deletefile', this.#dir + name);
  }
}

/** `ended` rejects unless rclone exits with 0. The error omits the paths, because a remote can contain credentials. */
function start(command: string, ...paths: readonly string[]) {
  const env = { ...process.env, REDISCLI_AUTH: undefined };
  const child = spawn('rclone', [command, '--', ...paths], { env, stdio: ['pipe', 'pipe', 'inherit'] });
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

async function* outputOf(command: string, ...paths: readonly string[]): AsyncGenerator<Buffer> {
  const { child, ended } = start(command, ...paths);
  child.stdin.destroy();
  yield* child.stdout;
  await ended;
}

async function run(command: string, ...paths: readonly string[]): Promise<string> {
  return (await buffer(outputOf(command, ...paths))).toString();
}
