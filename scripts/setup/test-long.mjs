/** `npm run test:long`: runs one shard of all test files, and records those that pass, so that it can resume. */
import { createHash, randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import avaConfig from '../../ava.config.js';
import { longRunWeight } from '../../test/costs.mjs';
import { DIST, ROOT, SetupError } from './project.mjs';
import { SOURCES } from './setup.mjs';
import { runAva } from './test-ava.mjs';
import { entryPointOf, groupedEntryPoints, testFiles } from './test-groups.mjs';

export const USAGE = 'Usage: npm run test:long -- [--shard I/N] [--resume [--accept-changes]], or -- FILE…';
const SEED_END = 2 ** 30;
const GROUP_FILES_MAX = 20;
const GROUPED_WEIGHT_MAX = 15;
/** Ava's timeout is for silence, and no other file's results break the silence of a file that has its own ava. */
const TIMEOUT = '--timeout=30m';
/** This test assumes one fault at a time with default timeouts. Concurrent tests could starve a second node of CPU. */
const RUNS_ALONE = 'integration/exactly-once.long';

/** Separates the options of the long run from the arguments for ava. */
export function readLongOptions(args) {
  const options = { shard: 1, shardCount: 1, resumes: false, acceptsChanges: false, avaArgs: [] };
  for (let at = 0; at < args.length; at++) {
    if (args[at] === '--resume') options.resumes = true;
    else if (args[at] === '--accept-changes') options.acceptsChanges = true;
    else if (/^--shard(=|$)/.test(args[at])) Object.assign(options, readShard(args[at].split('=')[1] ?? args[++at]));
    else options.avaArgs.push(args[at]);
  }
  const isMixed = options.avaArgs.length > 0 && options.avaArgs.length < args.length;
  if (isMixed || (options.acceptsChanges && !options.resumes)) throw new SetupError(USAGE);
  return options;
}

function readShard(text = '') {
  const [, shard, shardCount] = /^(\d{1,2})\/(\d{1,2})$/.exec(text)?.map(Number) ?? [];
  if (!(shard >= 1 && shard <= shardCount)) throw new SetupError(USAGE);
  return { shard, shardCount };
}

export function chooseSeed() {
  return process.env.TEST_SEED ?? `${randomInt(SEED_END)}`;
}

export class LongRun {
  #options;
  #recordPath;
  #digest = digestOfSources();
  /** The seed, the shard's files, and for each entry point that has passed, its files, tests, time and digest. */
  #record;
  #finished = [];

  /** Throws a `SetupError` if the run should resume, but has no matching record. */
  constructor(options) {
    this.#options = options;
    this.#recordPath = join(DIST, 'long-runs', `${options.shard}-of-${options.shardCount}.json`);
    this.#record = options.resumes ? this.#load() : { seed: chooseSeed(), entries: {} };
  }

  get seed() {
    return this.#record.seed;
  }

  /** Returns the result of each entry point of the shard, recorded or new. */
  async run() {
    const entries = this.#ownEntries();
    this.#record.assigned = entries.flatMap(({ files }) => files);
    this.#save();
    const pending = [];
    for (const entry of entries) {
      const recorded = this.#record.entries[entry.path];
      if (entry.files.every((file) => recorded?.files.includes(file))) this.#finished.push(recorded);
      else pending.push(entry);
    }
    console.log(`${pending.length} files or groups to run, ${this.#finished.length} have passed before.`);
    const runsAlone = ({ files }) => files.includes(RUNS_ALONE);
    const queue = pending.filter((entry) => !runsAlone(entry));
    const work = async () => {
      while (queue.length > 0) await this.#runEntry(queue.shift());
    };
    await Promise.all(Array.from({ length: avaConfig.concurrency }, work));
    for (const entry of pending.filter(runsAlone)) await this.#runEntry(entry);
    return this.#finished;
  }

  showFiles() {
    console.log('Time per file:');
    const sorted = this.#finished.toSorted((a, b) => a.failed - b.failed || a.takenS - b.takenS);
    for (const result of sorted) console.log(headingOf(result));
    const outdated = sorted.filter(({ digest }) => digest !== this.#digest).length;
    if (outdated > 0) console.log(`${outdated} of these passed on other code, and did not run again.`);
  }

  /** Adding or removing a file moves others between shards. A shard keeps those that it has not passed yet. */
  #ownEntries() {
    const { assigned = [], entries } = this.#record;
    const passed = Object.values(entries).flatMap(({ files }) => files);
    const owed = assigned.filter((file) => !passed.includes(file));
    const all = entryPoints();
    const share = shardsOf(all, this.#options.shardCount)[this.#options.shard - 1];
    return [...new Set([...share, ...all.filter(({ files }) => files.some((file) => owed.includes(file)))])];
  }

  async #runEntry(entry) {
    const lines = [];
    const startMs = performance.now();
    const outcome = await runAva([entry.path, TIMEOUT], (line) => lines.push(line));
    const takenS = Math.round((performance.now() - startMs) / 1000);
    const result = { ...entry, ...outcome, takenS, digest: this.#digest };
    console.log([headingOf(result), ...lines, ...result.diagnostics, ''].join('\n'));
    this.#finished.push(result);
    if (result.failed > 0) return;
    this.#record.entries[entry.path] = result;
    this.#save();
  }

  #load() {
    if (!existsSync(this.#recordPath)) throw new SetupError('This shard has no run to resume. Omit --resume.');
    const record = JSON.parse(readFileSync(this.#recordPath, 'utf8'));
    if ((process.env.TEST_SEED ?? record.seed) !== record.seed) {
      throw new SetupError(`The recorded run has seed ${record.seed}. Unset TEST_SEED, or omit --resume.`);
    }
    if (!this.#options.acceptsChanges && Object.values(record.entries).some(({ digest }) => digest !== this.#digest)) {
      throw new SetupError('The recorded files passed on other code. Omit --resume, or add --accept-changes.');
    }
    return record;
  }

  #save() {
    mkdirSync(dirname(this.#recordPath), { recursive: true });
    writeFileSync(`${this.#recordPath}.new`, JSON.stringify(this.#record));
    renameSync(`${this.#recordPath}.new`, this.#recordPath);
  }
}

function headingOf({ failed, takenS, path }) {
  return `${failed > 0 ? 'FAILED' : 'passed'} ${`${takenS}`.padStart(4)} s  ${path}`;
}

/** Only cheap files share a process, so that times are informative and a resumed run repeats little. */
function entryPoints() {
  const files = testFiles();
  const costly = files.filter((file) => longRunWeight(file) > GROUPED_WEIGHT_MAX);
  const cheap = files.filter((file) => !costly.includes(file));
  return [...costly.map(entryPointOf), ...groupedEntryPoints(cheap, 'long', GROUP_FILES_MAX)];
}

/** Gives each entry point, heaviest first, to the lightest shard. The result depends only on the sources. */
function shardsOf(entries, count) {
  const weightOf = ({ files }) => files.reduce((sum, file) => sum + longRunWeight(file), 0);
  const shards = Array.from({ length: count }, () => []);
  const weights = shards.map(() => 0);
  for (const entry of entries.toSorted((a, b) => weightOf(b) - weightOf(a))) {
    const lightest = weights.indexOf(Math.min(...weights));
    shards[lightest].push(entry);
    weights[lightest] += weightOf(entry);
  }
  return shards;
}

/** Includes the version of Node.js, and the manual, because tests run its examples. */
function digestOfSources() {
  const hash = createHash('sha256').update(process.version);
  const add = (name) => {
    const path = join(ROOT, name);
    const stat = statSync(path, { throwIfNoEntry: false });
    if (stat?.isFile()) hash.update(`${name} ${stat.size}\n`).update(readFileSync(path));
    if (!stat?.isDirectory() || /\/(node_modules|__pycache__)$/.test(name)) return;
    for (const child of readdirSync(path).sort()) add(join(name, child));
  };
  for (const name of [...SOURCES, 'README.md', 'ava.config.js', '.ci']) add(name);
  return hash.digest('hex');
}
