/** `npm run passes`: counts the source files on a request's code path in a three-node cluster. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { textTable } from '../../harness/text-table.js';
import { type BuiltRevision, buildRevision, RevisionError } from '../throughput/revision.js';
import { countPasses, REQUEST_KINDS } from './count-passes.js';

const USAGE = `Usage: npm run passes -- [--compare REV] [--files]
  --compare REV  builds this git revision too, and counts in both
  --files        lists the files, each with the number of its functions that run`;

interface Options {
  readonly compare?: string;
  readonly files?: boolean;
}

function parseOptions(args: string[]): Options | string {
  if (args.includes(HELP)) return HELP;
  try {
    return parseArgs({ args, options: { compare: { type: 'string' }, files: { type: 'boolean' } } }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Returns the counts of files, coordinator files, executed functions and source lines. */
function statsOf({ program }: BuiltRevision, files: ReadonlyMap<string, number>): number[] {
  const names = [...files.keys()];
  const linesOf = (name: string): number =>
    readFileSync(join(dirname(program), '../..', name), 'utf8').split('\n').length - 1;
  const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);
  const inCoordinator = names.filter((name) => /^cluster\/(coordinator|quorum|placement)\//.test(name));
  return [names.length, inCoordinator.length, sum([...files.values()]), sum(names.map(linesOf))];
}

async function run({ compare, files: listsFiles }: Options): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-passes-'));
  onExit(() => removeDir(dir));
  const trees: BuiltRevision[] = [{ name: 'this tree', program: UNBUNDLED_PROGRAM }];
  if (compare !== undefined) trees.unshift(await buildRevision(compare, join(dir, 'revision')));
  const passes: ReadonlyMap<string, number>[][] = [];
  for (const { program } of trees) passes.push(await countPasses(program, join(dir, `${passes.length}`)));
  const kinds = Object.keys(REQUEST_KINDS);
  for (const [at, kind] of listsFiles === true ? kinds.entries() : []) {
    const names = [...new Set(passes.flatMap((tree) => [...tree[at].keys()]))].sort();
    const rows = names.map((name) => [name, ...passes.map((tree) => String(tree[at].get(name) ?? ''))]);
    console.log(`${textTable([kind, ...trees.map(({ name }) => name)], rows)}\n`);
  }
  const rows = kinds.flatMap((kind, at) =>
    trees.map((tree, index) => [`${kind}, ${tree.name}`, ...statsOf(tree, passes[index][at]).map(String)]),
  );
  console.log(textTable(['request', 'files', 'of the coordinator', 'functions', 'lines of the files'], rows));
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) {
  try {
    await run(options);
  } catch (error) {
    if (!(error instanceof RevisionError)) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}
