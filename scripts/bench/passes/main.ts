/** `npm run passes`: how many source files a request passes in a cluster of three nodes. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { endWith } from '../../harness/processes/end-with.js';
import { PROGRAM_OF_MODULES } from '../../harness/processes/node-start.js';
import { removeFolder } from '../../harness/processes/remove-folder.js';
import { type BuiltRevision, buildRevision, RevisionError } from '../throughput/revision.js';
import { textTable } from '../throughput/text-table.js';
import { countPasses, REQUEST_KINDS } from './count-passes.js';

const USAGE = `Usage: npm run passes -- [--compare REV] [--files]
  --compare REV  builds this git revision too, and counts in both
  --files        lists the files, each with the number of its functions that run`;

interface Wishes {
  readonly compare?: string;
  readonly files?: boolean;
}

function readWishes(args: string[]): Wishes | string {
  if (args.includes(HELP)) return HELP;
  try {
    return parseArgs({ args, options: { compare: { type: 'string' }, files: { type: 'boolean' } } }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Files, those of them in the coordinator, functions that run, and lines of the files. */
function figuresOf({ program }: BuiltRevision, files: ReadonlyMap<string, number>): number[] {
  const names = [...files.keys()];
  const linesOf = (name: string): number =>
    readFileSync(join(dirname(program), '../..', name), 'utf8').split('\n').length - 1;
  const sum = (figures: readonly number[]): number => figures.reduce((all, figure) => all + figure, 0);
  const inCoordinator = names.filter((name) => /^cluster\/(coordinator|quorum|placement)\//.test(name));
  return [names.length, inCoordinator.length, sum([...files.values()]), sum(names.map(linesOf))];
}

async function run({ compare, files: listsFiles }: Wishes): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-passes-'));
  endWith(() => removeFolder(folder));
  const trees: BuiltRevision[] = [{ name: 'this tree', program: PROGRAM_OF_MODULES }];
  if (compare !== undefined) trees.unshift(await buildRevision(compare, join(folder, 'revision')));
  const passes: ReadonlyMap<string, number>[][] = [];
  for (const { program } of trees) passes.push(await countPasses(program, join(folder, `${passes.length}`)));
  const kinds = Object.keys(REQUEST_KINDS);
  for (const [at, kind] of listsFiles === true ? kinds.entries() : []) {
    const names = [...new Set(passes.flatMap((tree) => [...tree[at].keys()]))].sort();
    const rows = names.map((name) => [name, ...passes.map((tree) => String(tree[at].get(name) ?? ''))]);
    console.log(`${textTable([kind, ...trees.map(({ name }) => name)], rows)}\n`);
  }
  const rows = kinds.flatMap((kind, at) =>
    trees.map((tree, index) => [`${kind}, ${tree.name}`, ...figuresOf(tree, passes[index][at]).map(String)]),
  );
  console.log(textTable(['request', 'files', 'of the coordinator', 'functions', 'lines of the files'], rows));
}

const wishes = orUsage(readWishes(process.argv.slice(2)), USAGE);
if (wishes !== undefined) {
  try {
    await run(wishes);
  } catch (error) {
    if (!(error instanceof RevisionError)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}
