/** Another revision of this project, compiled in a folder of its own. */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of this project, from where this file is compiled to. */
const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const LOCK = 'package-lock.json';
const PACKAGES = 'node_modules';
/** The module that exports `build`, in current and in older revisions. `npm run build` would reinstall the shared packages. */
const SETUP_MODULES = ['./scripts/setup/setup.mjs', './scripts/setup.mjs'];
/** The program of a node in single modules, which each revision has. */
const PROGRAM = 'dist/server/main.js';

export interface BuiltRevision {
  /** The commit's short id. */
  readonly name: string;
  /** Its compiled program of a node. */
  readonly program: string;
}

/** `revision` does not name a commit, or that one can't be built; the message says what happened. */
export class RevisionError extends Error {}

/**
 * Checks `revision` (any name that git knows) out into `folder`, which must not exist, and compiles it there. The packages
 * are those of this tree where it runs with the same; otherwise npm installs its own.
 */
export async function buildRevision(revision: string, folder: string): Promise<BuiltRevision> {
  const commit = await run(ROOT, 'git', [
    'rev-parse',
    '--verify',
    '--quiet',
    '--end-of-options',
    `${revision}^{commit}`,
  ]).catch(() => {
    throw new RevisionError(`--compare: git knows no commit '${revision}'`);
  });
  // A clone that shares the objects: unlike a worktree, nothing of it stays in the repository when this is killed.
  await run(ROOT, 'git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, folder]);
  await run(folder, 'git', ['checkout', '--quiet', '--detach', commit]);
  await providePackages(folder);
  const setup = SETUP_MODULES.find((path) => existsSync(join(folder, path)));
  if (setup === undefined) throw new RevisionError(`${revision} has no build script`);
  await run(folder, process.execPath, ['--input-type=module', '--eval', `import { build } from '${setup}'; build();`]);
  const program = join(folder, PROGRAM);
  if (!existsSync(program)) throw new RevisionError(`${revision} has no program of a node`);
  return { name: await run(folder, 'git', ['rev-parse', '--short', 'HEAD']), program };
}

async function providePackages(folder: string): Promise<void> {
  const [own, its] = [ROOT, folder].map((place) => readFileSync(join(place, LOCK), 'utf8'));
  if (lockedPackages(own ?? '') === lockedPackages(its ?? '')) {
    symlinkSync(join(ROOT, PACKAGES), join(folder, PACKAGES), 'dir');
  } else {
    await run(folder, 'npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error']);
  }
}

/** The packages that a lock file (version 2 or 3) names, with their versions, as a text to compare. */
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

/** Gives what a program printed, trimmed. */
function run(folder: string, program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
    const [output, errors] = [child.stdout, child.stderr].map((stream) => {
      const texts: string[] = [];
      stream.setEncoding('utf8').on('data', (text: string) => texts.push(text));
      return texts;
    });
    child.on('error', reject);
    child.on('close', (code) => {
      const printed = output?.join('').trim() ?? '';
      if (code === 0) resolve(printed);
      else reject(new RevisionError(`'${[program, ...args].join(' ')}' failed:\n${printed}\n${errors?.join('')}`));
    });
  });
}
