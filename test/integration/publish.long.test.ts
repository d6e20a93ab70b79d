import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { splitAtSection } from '../../scripts/docs/markers.js';
import { argsOf, EXPERIMENTS, FIGURES, MANUAL, PROGRAMS, README } from '../../scripts/docs/publish/section.js';
import { SECTIONS } from '../../scripts/docs/publish/sections/all.js';
import { sourceOf } from '../../scripts/docs/publish/source.js';
import { runProgram } from './processes.js';

const MAIN = 'dist/scripts/docs/publish/main.js';
const LABEL = 'QUICK TRIAL, NOT FOR PUBLICATION';

function scratchDir(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-publish-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

test.serial('a quick trial rewrites every table and chart in a copy of the pages', async (t) => {
  t.timeout(3_600_000);
  const dir = scratchDir(t);
  const originals = (): string[] => [MANUAL, README, EXPERIMENTS].map((page) => readFileSync(page, 'utf8'));
  const before = originals();
  const { code, errorOutput } = await runProgram(process.execPath, [MAIN, '--trial', dir, '--quick']);
  t.is(code, 0, errorOutput);
  for (const { name, pages } of SECTIONS) {
    for (const page of Object.keys(pages)) {
      const { content } = splitAtSection(readFileSync(join(dir, page), 'utf8'), name);
      t.true(content.includes(LABEL), content);
      t.notRegex(content, /NaN|undefined|null|Infinity/);
    }
  }
  for (const name of readdirSync(FIGURES)) t.true(readFileSync(join(dir, FIGURES, name), 'utf8').includes(LABEL), name);
  t.deepEqual(originals(), before);
});

test.serial('the benchmarks accept the arguments of a real run', async (t) => {
  for (const section of SECTIONS) {
    const args = [PROGRAMS[section.program], ...argsOf(section, false), '--help'];
    const { code, errorOutput } = await runProgram(process.execPath, args);
    t.is(code, 0, errorOutput);
  }
});

test.serial("a quick run cannot write to the project's pages", async (t) => {
  for (const args of [['--quick'], ['--quick', '--trial', '.']]) {
    const { code, errorOutput } = await runProgram(process.execPath, [MAIN, ...args, '--list']);
    t.is(code, 1);
    t.regex(errorOutput, /^--(quick|trial)/);
  }
});

test('changes to pages and charts do not count as new code', (t) => {
  const dir = scratchDir(t);
  const git = (...args: string[]): unknown =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], { cwd: dir });
  const commit = (): void => {
    git('add', '.');
    git('commit', '--quiet', '--message', 'Change');
  };
  git('init', '--quiet');
  writeFileSync(join(dir, 'main.ts'), '1');
  commit();
  const first = sourceOf(dir);
  for (const name of ['page.md', 'chart.svg']) writeFileSync(join(dir, name), '1');
  t.deepEqual(sourceOf(dir), { commit: first.commit, isDirty: false });
  commit();
  t.deepEqual(sourceOf(dir), first);
  writeFileSync(join(dir, 'new.ts'), '1');
  t.true(sourceOf(dir).isDirty);
  commit();
  t.not(sourceOf(dir).commit, first.commit);
});
