/** `npm run bench -- publish`: measures the published figures, and replaces their tables and charts. Needs Linux. */
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { oneOf, text, toggle, UsageError, type Values } from '../../harness/flags.js';
import { defineScript, ScriptError } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { busyDuring, waitForQuiet } from './other-processes.js';
import { type Conditions, copyPages, Pages } from './pages.js';
import { type Publisher, publish, type Report } from './publish.js';
import { runSection } from './run-section.js';
import { SECTIONS } from './sections/all.js';
import { type Source, sourceOf } from './source.js';

const ROOT = resolve(fileURLToPath(import.meta.url), '../../../../..');
const NAMES = SECTIONS.map(({ name }) => name);
const FLAGS = {
  only: oneOf('sections, which --list shows (all)', NAMES).list(),
  force: toggle('also measure the sections whose tables are of the current code'),
  list: toggle('only show which sections are due, and how long they take'),
  trial: text('DIR', 'write to a copy of the pages in DIR, and accept a busy machine and uncommitted changes'),
  quick: toggle('with --trial: run every benchmark at a small scale'),
};
type Options = Values<typeof FLAGS>;

function conditionsOf({ trial, quick }: Options): Conditions {
  const model = cpus()[0]
    .model.replaceAll(/\((R|TM)\)| CPU| Processor| @.*/g, '')
    .trim();
  return {
    mode: trial === undefined ? 'real' : quick ? 'quick' : 'trial',
    source: sourceOf(ROOT),
    version: JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).version,
    machine: `${model}, ${availableParallelism()} cores, Node.js ${Number.parseInt(process.versions.node, 10)}`,
  };
}

/** Real figures need a quiet machine, and code that is committed and does not change. */
function realRun(source: Source): Pick<Publisher, 'obstacle' | 'measure'> {
  if (source.isDirty) throw new ScriptError('The code has uncommitted changes. Commit them, or use --trial.');
  const changed = (): string | undefined =>
    isDeepStrictEqual(sourceOf(ROOT), source) ? undefined : 'the code has changed since the start';
  return {
    obstacle: async () => (await waitForQuiet()) ?? changed(),
    async measure(section) {
      const [measured, busy] = await busyDuring(() => runSection(ROOT, section, false));
      const reason = busy ?? changed();
      if (reason !== undefined) throw new ScriptError(reason);
      return measured;
    },
  };
}

function trialRun(isQuick: boolean): Pick<Publisher, 'obstacle' | 'measure'> {
  return { obstacle: async () => undefined, measure: (section) => runSection(ROOT, section, isQuick) };
}

function printReports(reports: readonly Report[]): void {
  const rows = reports.map(({ name, outcome, minutes }) => [name, outcome, minutes?.toFixed(1) ?? '']);
  console.log(`\n${textTable(['section', 'outcome', 'minutes'], rows)}`);
  const problems = reports.flatMap(({ name, outcome, reason }) =>
    reason === undefined ? [] : `${outcome === 'FAILED' ? name : 'Stopped'}: ${reason}`,
  );
  if (problems.length > 0) throw new ScriptError([...new Set(problems), 'Run the command again to resume.'].join('\n'));
}

async function run(options: Options): Promise<void> {
  const { only = NAMES, force, trial, quick } = options;
  if (quick && trial === undefined) throw new UsageError('--quick needs --trial');
  const dir = resolve(trial ?? ROOT);
  if (trial !== undefined && dir === ROOT) throw new UsageError('--trial: expected another directory than the project');
  copyPages(ROOT, dir);
  const conditions = conditionsOf(options);
  const pages = new Pages(dir, conditions);
  const sections = SECTIONS.filter(({ name }) => only.includes(name));
  if (options.list) {
    const rows = sections.map((each) => [each.name, pages.isCurrent(each) ? 'current' : 'due', `${each.minutes}`]);
    return console.log(textTable(['section', 'state', 'minutes'], rows));
  }
  const runner = trial === undefined ? realRun(conditions.source) : trialRun(quick);
  printReports(await publish(sections, { pages, isForced: force, ...runner }));
}

await defineScript(FLAGS, run)('Usage: npm run bench -- publish [OPTIONS]', process.argv.slice(2));
