/** Runs the installer in a small project, with a mock of npm that prints its arguments. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';

const PLATFORM = `${process.platform}-${process.arch}`;
const LOCKED = {
  '': { devDependencies: { direct: '1' }, optionalDependencies: { foreign: '1' } },
  test: { devDependencies: { runner: '1' } },
  'node_modules/direct': { version: '1', dependencies: { indirect: '1' } },
  'node_modules/indirect': { version: '1' },
  'node_modules/foreign': { version: '1', optional: true },
  'node_modules/runner': { version: '1' },
};
const LIBRARIES = { direct: '1', indirect: '1' };
const BUILD = { ...LIBRARIES, [`@typescript/typescript-${PLATFORM}`]: '1', [`@esbuild/${PLATFORM}`]: '1' };
const ALL = { ...BUILD, runner: '1', 'cartwheel-tests': '1' };

/** The installed versions, and what `npm start` and `npm test` must then install. */
const CASES = [
  ['no packages', {}, 'the build packages', 'everything'],
  ['the build packages', BUILD, 'nothing', 'everything'],
  ['all packages', ALL, 'nothing', 'nothing'],
  ['no optional packages', LIBRARIES, 'the build packages', 'everything'],
  ['an outdated build package', { ...BUILD, indirect: '0' }, 'the build packages', 'everything'],
  ['test packages and an outdated build package', { ...ALL, indirect: '0' }, 'everything', 'everything'],
  ['an outdated test package', { ...ALL, runner: '0' }, 'nothing', 'everything'],
] as const;

function writeProject(dir: string, versions: Readonly<Record<string, string>>): void {
  for (const file of ['scripts/setup/packages.mjs', 'scripts/setup/project.mjs']) cpSync(file, join(dir, file));
  const packages = Object.fromEntries(
    Object.entries(versions).map(([name, version]) => [`node_modules/${name}`, { version }]),
  );
  for (const path of ['node_modules', ...Object.keys(packages)]) mkdirSync(join(dir, path), { recursive: true });
  writeFileSync(join(dir, 'node_modules/.package-lock.json'), JSON.stringify({ packages }));
  writeFileSync(join(dir, 'package-lock.json'), JSON.stringify({ packages: LOCKED }));
  writeFileSync(join(dir, 'npm'), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
}

function installedBy(dir: string, step: string): string {
  const script = `import('./scripts/setup/packages.mjs').then((module) => module.${step}())`;
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', script], {
    cwd: dir,
    env: { PATH: dir },
    encoding: 'utf8',
  });
  if (!/^ci .*--include=optional/m.test(stdout)) return stdout + stderr || 'nothing';
  return stdout.includes('--workspaces') ? 'everything' : 'the build packages';
}

for (const [state, versions, byStart, byTest] of CASES) {
  test(`with ${state}, npm start installs ${byStart} and npm test installs ${byTest}`, (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'cartwheel-packages-'));
    t.teardown(() => rmSync(dir, { recursive: true }));
    writeProject(dir, versions);
    t.is(installedBy(dir, 'ensureBuildPackages'), byStart);
    t.is(installedBy(dir, 'ensureInstalled'), byTest);
  });
}
