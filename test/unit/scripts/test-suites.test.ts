/** Runs the test scripts and the real ava in a small project, with mocks of the installation, build and checks. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import test, { type ExecutionContext } from 'ava';

const mocks = (...names: string[]): string => names.map((name) => `export const ${name} = () => {};`).join('');
const PROJECT = {
  'package.json': '{ "type": "module" }',
  'ava.config.js': `export default { files: ['dist/test/**/*.{test,group}.js'], concurrency: 1, cache: false };`,
  'dist/test/one-at-a-time.js': mocks('runOneAtATime'),
  'scripts/setup/checks.mjs': `export const CHECKS_AFTER_BUILD = []; ${mocks('runChecks')}`,
  'scripts/setup/packages.mjs': mocks('ensureInstalled'),
  'scripts/setup/setup.mjs': `export const SOURCES = ['server']; ${mocks('build')}`,
  'scripts/setup/test-tools.mjs': mocks(
    'ensureBun',
    'ensureDeployTools',
    'ensureReferenceSystems',
    'ensureTestTools',
    'findProgram',
  ),
  'server/code.ts': 'old',
};

/** Each test of `files` logs its title and seed. It fails if `FAIL` names it, and kills the run if `KILL` does. */
function createProject(t: ExecutionContext, files: Record<string, string[]>, shortForms = {}, weights = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-suites-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  };
  cpSync('scripts/setup', join(dir, 'scripts/setup'), { recursive: true });
  symlinkSync(resolve('node_modules'), join(dir, 'node_modules'));
  for (const [path, text] of Object.entries(PROJECT)) write(path, text);
  write(
    'test/costs.mjs',
    `export const SHORT_FORMS = ${JSON.stringify(shortForms)};
    export const longRunWeight = (file) => (${JSON.stringify(weights)})[file] ?? 1;`,
  );
  const addFile = (file: string, titles: string[]): void =>
    write(
      `dist/test/${file}.test.js`,
      `import { appendFileSync } from 'node:fs';
      import test from 'ava';
      for (const title of ${JSON.stringify(titles)}) test(title, (t) => {
        appendFileSync('titles', title + '\\n');
        appendFileSync('seeds', process.env.TEST_SEED + '\\n');
        if (process.env.KILL === title) process.kill(process.ppid, 'SIGKILL');
        t.not(process.env.FAIL, title);
      });`,
    );
  for (const [file, titles] of Object.entries(files)) addFile(file, titles);
  const linesOf = (path: string): string[] => readFileSync(join(dir, path), 'utf8').split('\n').slice(0, -1).sort();
  const run = (args: string[], env = {}) => {
    write('titles', '');
    const options = { cwd: dir, env, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, ['scripts/setup/test.mjs', ...args], options);
    return { status, titles: linesOf('titles').join(), last: stdout.split('\n').at(-2), output: stdout + stderr };
  };
  return { run, write, addFile, linesOf };
}

test('each test runs in exactly one suite of CI, even if it matches the pattern of another file', (t) => {
  const files = {
    'unit/cheap': ['cheap', 'small cheap'],
    'unit/divided': ['small (1)', 'medium, too', 'large'],
    'unit/costly': ['costly', 'small costly'],
    'unit/tool.system': ['tool'],
    'unit/huge.long': ['huge'],
  };
  const { run } = createProject(t, files, { 'unit/divided': ['small *', 'medium, too'], 'unit/costly': [] });
  t.like(run([]), { status: 0, titles: 'cheap,medium, too,small (1),small cheap', last: '4 passed, 0 failed' });
  const extended = run(['--extended'], { FAIL: 'costly' });
  t.like(extended, { status: 1, titles: 'costly,large,small costly', last: '2 passed, 1 failed' });
  t.regex(extended.output, /✔ large.*Value is the same/s);
  t.like(run(['--system']), { status: 0, titles: 'tool' });
});

test('npm test fails if a short form or its file no longer exists', (t) => {
  const { run } = createProject(t, { file: ['kept', 'renamed'] }, { file: ['kept', 'old title'], deleted: [] });
  const { last, output } = run([]);
  t.is(last, '1 passed, 2 failed');
  t.regex(output, /'old title'.*'deleted'/s);
});

test('the shards of the long run are balanced, and run each file once', (t) => {
  const files = { a: ['a'], 'b.system': ['b'], 'c.long': ['c'], 'unit/d': ['d'], 'unit/e': ['e'] };
  const { run } = createProject(t, files, { a: [] }, { a: 40, 'b.system': 50, 'c.long': 100 });
  t.like(run(['--long', '--shard', '1/2']), { status: 0, titles: 'c' });
  const second = run(['--long', '--shard=2/2']);
  t.like(second, { status: 0, titles: 'a,b,d,e' });
  t.regex(second.output, /passed +\d+ s {2}dist\/test\/a.test.js/);
  t.like(run(['--long', '--shard', '1/2', '--resume']), { status: 0, titles: '', last: '1 passed, 0 failed' });
  for (const args of ['--shard', '--shard 0/2', '--shard 3/2', '--resume a.js', '--accept-changes']) {
    t.regex(run(['--long', ...args.split(' ')]).output, /Usage/);
  }
});

test('a resumed long run keeps its seed, and repeats only the failed and interrupted files', (t) => {
  const { run, linesOf } = createProject(t, { a: ['a'], b: ['b'], c: ['c'] });
  t.regex(run(['--long', '--resume']).output, /no run to resume/);
  t.like(run(['--long'], { FAIL: 'a', KILL: 'c' }), { status: null, titles: 'a,b,c' });
  t.like(run(['--long', '--resume'], { TEST_SEED: '-1' }), { status: 1, titles: '' });
  t.like(run(['--long', '--resume']), { status: 0, titles: 'a,c', last: '3 passed, 0 failed' });
  t.regex([...new Set(linesOf('seeds'))].join(), /^\d+$/);
});

test('a long run counts the results of other code only on request, and says so', (t) => {
  const { run, write, addFile } = createProject(t, { a: ['a'], 'unit/b': ['b'] });
  run(['--long']);
  write('server/code.ts', 'new');
  addFile('unit/c', ['c']);
  const accepted = run(['--long', '--resume', '--accept-changes']);
  t.like(accepted, { status: 0, titles: 'b,c' });
  t.regex(accepted.output, /1 of these passed on other code/);
  t.like(run(['--long', '--resume']), { status: 1, titles: '' });
  t.like(run(['--long']), { status: 0, titles: 'a,b,c' });
});

test('a resumed shard repeats its failed file, even if a new file has moved that to another shard', (t) => {
  const { run, addFile } = createProject(t, { b: ['b'], c: ['c'] });
  const shard = ['--long', '--shard', '2/2'];
  t.like(run(shard, { FAIL: 'c' }), { status: 1, titles: 'c' });
  addFile('a', ['a']);
  t.like(run([...shard, '--resume'], { FAIL: 'c' }), { status: 1, titles: 'b,c' });
});
