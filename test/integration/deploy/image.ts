/** Builds the Containerfile with buildah, on a base image that is made from this machine's programs. */
import assert from 'node:assert';
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryDir } from '../processes.js';

const BASE = 'localhost/base';
/** All that the Containerfile may expect of its base, besides Node.js and npm. */
const PROGRAMS = ['/bin/sh', '/usr/bin/env', '/bin/mkdir', '/bin/chown'];
/** RocksDB links to these, and Node.js need not. */
const GLIBC_PARTS = ['libdl.so.2', 'libpthread.so.0', 'librt.so.1'];

export interface Image {
  /** The directory with the image's files. */
  readonly root: string;
  readonly config: {
    readonly User: string;
    readonly Env: readonly string[];
    readonly Entrypoint: readonly string[];
    readonly WorkingDir: string;
    readonly StopSignal: NodeJS.Signals;
    readonly Volumes: object;
    readonly Healthcheck: { readonly Test: readonly ['CMD-SHELL', string] };
  };
}

/** Keeps its images in a temporary directory, and never pulls one. */
export class ImageBuilder {
  readonly #dir = temporaryDir();
  #count = 0;

  async makeBase(): Promise<void> {
    const container = await this.#buildah('from', 'scratch');
    writeBase(await this.#buildah('mount', container));
    await this.#buildah('config', '--env', 'PATH=/usr/local/bin:/usr/bin:/bin', container);
    await this.#buildah('commit', '--rm', container, BASE);
  }

  /** `context` is a clone or an unpacked package. */
  async build(context: string): Promise<Image> {
    const name = `localhost/cartwheel:${++this.#count}`;
    // With this machine's cache, npm normally needs no registry.
    const cache = join(outputOf('npm', 'config', 'get', 'cache'), '_cacache');
    mkdirSync(cache, { recursive: true });
    await this.#buildah(
      ...['build', '--isolation', 'chroot', '--pull-never', '--format', 'docker', '--build-arg', `BASE=${BASE}`],
      ...['--volume', `${cache}:/root/.npm/_cacache`],
      ...['--file', join(context, 'scripts/deploy/Containerfile'), '--tag', name, context],
    );
    const { config } = JSON.parse(await this.#buildah('inspect', '--type', 'image', name)).Docker;
    return { root: await this.#buildah('mount', await this.#buildah('from', '--pull-never', name)), config };
  }

  close(): void {
    removeDir(this.#dir);
  }

  async #buildah(...args: readonly string[]): Promise<string> {
    const storage = ['--storage-driver', 'vfs', '--root', join(this.#dir, 'root'), '--runroot', join(this.#dir, 'run')];
    const command = [`TMPDIR=${this.#dir}`, 'buildah', ...storage, ...args];
    const { code, output, errorOutput } = await runProgram('env', command);
    assert(code === 0, `buildah ${args.join(' ')}\n${output}${errorOutput}`);
    return output.trim();
  }
}

/** Follows the layout of the official image of Node.js. */
function writeBase(root: string): void {
  const place = (path: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  const libraries = outputOf('ldd', process.execPath, ...PROGRAMS).match(/\/\S+(?= \(0x)/g) ?? [];
  const glibcDir = dirname(libraries.find((path) => path.endsWith('/libc.so.6')) ?? '');
  for (const path of new Set([...PROGRAMS, ...libraries, ...GLIBC_PARTS.map((name) => join(glibcDir, name))]))
    copyFileSync(path, place(path));
  copyFileSync(process.execPath, place('usr/local/bin/node'));
  const npm = realpathSync(outputOf('sh', '-c', 'command -v npm'));
  cpSync(join(npm, '../..'), place('usr/local/lib/node_modules/npm'), { recursive: true, dereference: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', place('usr/local/bin/npm'));
  writeFileSync(place('etc/passwd'), 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n');
  writeFileSync(place('etc/group'), 'root:x:0:\nnode:x:1000:\n');
  for (const dir of ['tmp', 'proc', 'sys', 'dev']) mkdirSync(place(dir));

  const settings = [
    `registry=${outputOf('npm', 'config', 'get', 'registry')}`,
    'prefer-offline',
    'update-notifier=false',
  ];
  const authorities = process.env.REGISTRY_CA_FILE ?? '';
  if (existsSync(authorities)) {
    copyFileSync(authorities, place('etc/registry.crt'));
    settings.push('cafile=/etc/registry.crt');
  }
  writeFileSync(place('root/.npmrc'), settings.join('\n'));
}

function outputOf(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).trim();
}
