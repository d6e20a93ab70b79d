/** Builds another git revision of this project in a separate directory. */

import { spawn } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ScriptError } from '../../harness/script.js';

/** The project root, relative to this file's compiled location. */
const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const LOCK = 'package-lock.json';
const PACKAGES = 'node_modules';
/**
 * The module that exports `build`, in current and in older revisions. `npm run build` would reinstall the shared
 * packages.
 */
const SETUP_MODULES = ['./scripts/setup/setup.mjs', './scripts/setup.mjs'];
/** The unbundled server entry point, which exists in every revision. */
const PROGRAM = 'dist/server/main.js';

export interface BuiltRevision {
  /** The commit's short id. */
  readonly name: string;
  /** Path of the compiled server entry point. */
  readonly program: string;
}

/**
 * Checks out `revision` into `dir`, which must hold no files, and builds it. Shares this tree's `node_modules` if the
 * locked versions match, and otherwise runs `npm ci`.
 */
export async function buildRevision(revision: string, dir: string): Promise<BuiltRevision> {
  const commit = await run(ROOT, 'git', [
    'rev-parse',
    '--verify',
    '--quiet',
    '--end-of-options',
    `${revision}^{commit}`,
  ]).catch(() => {
    throw new ScriptError(`--compare: git knows no commit '${revision}'`);
  });
  // Unlike a worktree, a shared clone leaves nothing in the repository if this process is killed.
  await run(ROOT, 'git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, dir]);
  await run(dir, 'git', ['checkout', '--quiet', '--detach', commit]);
  await providePackages(dir);
  const setup = SETUP_MODULES.find((path) => existsSync(join(dir, path)));
  if (setup === undefined) throw new ScriptError(`${revision} has no build script`);
  await run(dir, process.execPath, ['--input-type=module', '--eval', `import { build } from '${setup}'; build();`]);
  const program = join(dir, PROGRAM);
  if (!existsSync(program)) throw new ScriptError(`${revision} has no server entry point`);
  return { name: await run(dir, 'git', ['rev-parse', '--short', 'HEAD']), program };
}

async function providePackages(dir: string): Promise<void> {
  const [own, theirs] = [ROOT, dir].map((root) => readFileSync(join(root, LOCK), 'utf8'));
  if (lockedPackages(own ?? '') === lockedPackages(theirs ?? '')) {
    symlinkSync(join(ROOT, PACKAGES), join(dir, PACKAGES), 'dir');
  } else {
    // The build also compiles the tests, whose packages are in a workspace that is not installed by default.
    const workspaces = existsSync(join(dir, 'test', 'package.json'))
      ? ['--workspaces', '--include-workspace-root']
      : [];
    await run(dir, 'npm', ['ci', ...workspaces, '--no-audit', '--no-fund', '--loglevel=error']);
  }
}

/** Returns the sorted packages and versions of a lock file (format 2 or 3), as a string for comparison. */
export function lockedPackages(lockFile: string): string {
  const { packages } = JSON.parse(lockFile) as {
    readonly packages: Readonly<Record<string, { readonly version?: string }>>;
  };
  const rows = Object.entries(packages).filter(([path]) => path !== '');
  return rows
    .map(([path, { version }]) => `${path} ${version}`)
    .sort()
    .join('\n');
}

/** Runs a program and returns its trimmed stdout. */
function run(dir: string, program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd: dir, stdio: ['ignore', 'pipe', 'pipe'] });
    const [output, errors] = [child.stdout, child.stderr].map((stream) => {
      const texts: string[] = [];
      stream.setEncoding('utf8').on('data', (text: string) => texts.push(text));
      return texts;
    });
    child.on('error', reject);
    child.on('close', (code) => {
      const printed = output?.join('').trim() ?? '';
      if (code === 0) resolve(printed);
      else reject(new ScriptError(`'${[program, ...args].join(' ')}' failed:\n${printed}\n${errors?.join('')}`));
    });
  });
}
