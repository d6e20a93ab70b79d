import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { table } from '../../../../../scripts/docs/publish/markdown.js';
import { type Conditions, Pages } from '../../../../../scripts/docs/publish/pages.js';
import { type Publisher, publish } from '../../../../../scripts/docs/publish/publish.js';
import { MANUAL, README, type Section } from '../../../../../scripts/docs/publish/section.js';

const CONDITIONS: Conditions = {
  mode: 'real',
  source: { commit: 'aaaaaaaa', isDirty: false },
  version: '9.9.9',
  machine: 'Abacus, 2 cores',
};
const SECTIONS = ['first', 'second'].map(
  (name): Section<{ readonly rate: number }> => ({
    name,
    minutes: 1,
    program: 'bench',
    args: `${name} --rounds 3`,
    quickArgs: '--quick',
    pages: { [README]: () => 'Fast.', [MANUAL]: ({ rate }) => table(['test', 'rate'], [['GET', rate]]) },
  }),
);

function block(name: string, content = 'old'): string {
  return `<!-- ${name}:begin -->\n\n${content}\n\n<!-- ${name}:end -->`;
}

function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-publish-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  mkdirSync(dirname(join(dir, MANUAL)), { recursive: true });
  const write = (page: string, text: string): void => writeFileSync(join(dir, page), text);
  for (const page of [MANUAL, README]) write(page, `Prose.\n${block('first')}\nMore.\n${block('second')}\n`);
  const run = async (conditions: Partial<Conditions> = {}, publisher: Partial<Publisher> = {}): Promise<string[]> => {
    const reports = await publish(SECTIONS, {
      pages: new Pages(dir, { ...CONDITIONS, ...conditions }),
      isForced: false,
      obstacle: async () => undefined,
      measure: async () => ({ results: { rate: 12_345.6 }, missesTarget: false }),
      ...publisher,
    });
    return reports.map(({ outcome }) => outcome);
  };
  return { run, write, read: (page: string): string => readFileSync(join(dir, page), 'utf8') };
}

test('publishing replaces each table, with its command, commit and machine, and keeps the prose', async (t) => {
  const { run, read } = setUp(t);
  t.deepEqual(await run(), ['written', 'written']);
  const label = 'Commit aaaaaaaa (9.9.9), Abacus, 2 cores.';
  const filled = (name: string): string =>
    block(name, `\`npm run bench -- ${name} --rounds 3\`\n\n| test | rate |\n|---|---:|\n| GET | 12,300 |\n\n${label}`);
  t.is(read(MANUAL), `Prose.\n${filled('first')}\nMore.\n${filled('second')}\n`);
  t.true(read(README).includes(block('first', `Fast.\n\n${label}`)));
});

test('a section is measured again only if it is forced, or one of its tables is of other code', async (t) => {
  const { run, read, write } = setUp(t);
  await run();
  t.deepEqual(await run(), ['current', 'current']);
  t.deepEqual(await run({}, { isForced: true }), ['written', 'written']);
  write(README, read(README).replace('aaaaaaaa', 'bbbbbbbb'));
  t.deepEqual(await run(), ['written', 'current']);
  t.deepEqual(await run({ source: { commit: 'cccccccc', isDirty: false } }), ['written', 'written']);
});

test('figures of a trial or of uncommitted code are labelled so, and do not count as current', async (t) => {
  const { run, read } = setUp(t);
  await run({ mode: 'trial', source: { commit: 'aaaaaaaa', isDirty: true } });
  t.regex(read(README), /^TRIAL, NOT FOR PUBLICATION: .*uncommitted changes/m);
  for (const mode of ['trial', 'quick', 'real'] as const) t.deepEqual(await run({ mode }), ['written', 'written']);
});

for (const [problem, measureFirst] of [
  ['fails', () => Promise.reject(new Error('no server'))],
  ['lacks a figure', async () => ({ results: { rate: Number.NaN }, missesTarget: false })],
] as const) {
  test(`a benchmark that ${problem} keeps all its old tables, and the next run resumes with it`, async (t) => {
    const { run, read } = setUp(t);
    const measure: Publisher['measure'] = async ({ name }) =>
      name === 'first' ? measureFirst() : { results: { rate: 1 }, missesTarget: true };
    t.deepEqual(await run({}, { measure }), ['FAILED', 'written, but misses a target']);
    for (const page of [MANUAL, README]) t.true(read(page).includes(block('first')));
    t.deepEqual(await run(), ['written', 'current']);
  });
}

test('nothing is measured on a busy machine, or if a page lacks markers', async (t) => {
  const { run, write } = setUp(t);
  const measure = (): never => t.fail('a benchmark ran');
  t.deepEqual(await run({}, { measure, obstacle: async () => 'busy' }), ['NOT RUN', 'NOT RUN']);
  write(README, block('first'));
  await t.throwsAsync(run({}, { measure }), { message: /second:begin/ });
});
