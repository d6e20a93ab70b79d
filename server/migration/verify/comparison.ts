/** Scans both sides database by database, and reports what differs after a recheck. */

import { setTimeout } from 'node:timers/promises';
import { Semaphore } from '../../../cluster/background/semaphore.js';
import { type Difference, EXTRA, MISSING, quoted } from '../../types/comparison/difference.js';
import { UnreadableKey } from '../../types/comparison/key-reader.js';
import { compareFunctions } from './compare-functions.js';
import { compareIndexes } from './compare-indexes.js';
import { type CompareRules, compareKey } from './compare-key.js';
import type { Dataset } from './dataset.js';
import { DatasetReader } from './dataset-reader.js';
import { KEYS_IN_FLIGHT_MAX, RECHECK_BYTES_MAX, RECHECK_OVERHEAD_BYTES, VALUE_BYTES_IN_FLIGHT_MAX } from './limits.js';
import { type Finding, type Observation, recheck } from './recheck.js';
import type { Report } from './report.js';

export interface ComparisonRules extends CompareRules {
  readonly recheckDelayMs: number;
  /** The side that may have keys, libraries and indexes that the other lacks. */
  readonly allowsExtraIn: Difference['onlyIn'];
  /** Whether module values may be missing in the cluster, and search indexes on either side. */
  readonly skipsModules: boolean;
}

export class Comparison {
  readonly #source: Dataset;
  readonly #cluster: Dataset;
  readonly #rules: ComparisonRules;
  readonly #report: Report;
  readonly #firstChecks = new Semaphore(KEYS_IN_FLIGHT_MAX);
  /** Separate from `#firstChecks`, whose holders may be waiting for rechecks to finish. */
  readonly #laterChecks = new Semaphore(KEYS_IN_FLIGHT_MAX);
  readonly #recheckBytes = new Semaphore(RECHECK_BYTES_MAX);
  readonly #valueBytes = new Semaphore(VALUE_BYTES_IN_FLIGHT_MAX);
  #fail: (error: unknown) => void = () => undefined;

  constructor(source: Dataset, cluster: Dataset, rules: ComparisonRules, report: Report) {
    this.#source = source;
    this.#cluster = cluster;
    this.#rules = rules;
    this.#report = report;
  }

  /**
   * Rejects at the first failure that leaves the comparison incomplete. Closing the datasets then stops the remaining
   * work.
   */
  run(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#fail = reject;
      this.#compareAll().then(resolve, reject);
    });
  }

  async #compareAll(): Promise<void> {
    const [source, cluster] = [this.#source, this.#cluster];
    if (await cluster.isSameAs(source)) throw new Error('the source and the cluster are the same server or cluster');
    const [atSource, inCluster] = await Promise.all([source.databases(), cluster.databases()]);
    const databases = [...new Set([...atSource, ...inCluster])].sort((a, b) => a - b);
    const shared = new Set<number>();
    for (const database of databases) {
      const has = await Promise.all([source.hasDatabase(database), cluster.hasDatabase(database)]);
      if (has.every(Boolean)) shared.add(database);
    }
    await this.#compareFunctions();
    for (const database of databases) {
      if (shared.has(database)) await this.#compareDatabase(database);
      else if (atSource.includes(database)) await this.#listAll(source, database, MISSING);
      else await this.#listAll(cluster, database, EXTRA);
    }
    // `FT.INFO` waits for an index that is being built, as after an import.
    await this.#compareIndexes();
    this.#report.step = 'finishing large keys';
    await this.#firstChecks.drained();
    this.#report.step = 'checking keys again';
    await this.#recheckBytes.drained();
    await Promise.all([source.assertUnchanged(), cluster.assertUnchanged()]);
  }

  async #compareFunctions(): Promise<void> {
    for (const [name, first] of await compareFunctions(this.#source, this.#cluster)) {
      if (this.#unlessAllowed(first) === undefined) continue;
      await this.#startRecheck(`function library ${name}`, first, async () =>
        this.#unlessAllowed((await compareFunctions(this.#source, this.#cluster)).get(name)),
      );
    }
  }

  async #compareIndexes(): Promise<void> {
    const observe = (name: string, found: Observation): Observation => {
      const counted = found instanceof UnreadableKey ? found : this.#unlessAllowed(found);
      const isSkipped = this.#rules.skipsModules && (counted instanceof UnreadableKey || counted?.isOfModule);
      if (isSkipped) this.#report.skip(name);
      return isSkipped ? undefined : counted;
    };
    // The rechecks of one moment share a comparison, which reads all indexes.
    let comparing: ReturnType<typeof compareIndexes> | undefined;
    const compare = (): ReturnType<typeof compareIndexes> =>
      (comparing ??= compareIndexes(this.#source, this.#cluster).finally(() => {
        comparing = undefined;
      }));
    for (const [name, found] of await compare()) {
      const first = observe(name, found);
      if (first) await this.#startRecheck(name, first, async () => observe(name, (await compare()).get(name)));
    }
  }

  async #compareDatabase(database: number): Promise<void> {
    this.#report.step = `database ${database}`;
    await this.#checkEach(this.#source, database, (key) => {
      this.#report.sourceKeys++;
      return this.#check(database, key);
    });
    if (this.#rules.allowsExtraIn === 'cluster') return;
    this.#report.step = `database ${database}, looking for extra keys`;
    await this.#checkEach(this.#cluster, database, async (key) => {
      this.#report.clusterKeys++;
      // Keys that exist at the source were already compared in the first scan.
      const exists = await new DatasetReader(this.#source, database, key).request('EXISTS');
      return exists === 1 ? undefined : this.#check(database, key);
    });
  }

  async #checkEach(scanned: Dataset, database: number, check: (key: Buffer) => Promise<Observation>): Promise<void> {
    const checkFirst = async (key: Buffer): Promise<void> => {
      const first = await check(key).catch(catchUnreadable);
      if (first === undefined) return;
      // A slice would keep the whole reply of SCAN in memory.
      const copy = Buffer.from(key);
      await this.#startRecheck(keyName(database, key), first, () => this.#check(database, copy).catch(catchUnreadable));
    };
    for await (const keys of scanned.keys(database)) {
      for (const key of keys) {
        await this.#firstChecks.acquire();
        checkFirst(key).then(() => this.#firstChecks.release(), this.#fail);
      }
    }
  }

  async #check(database: number, key: Buffer): Promise<Observation> {
    const pair = [
      new DatasetReader(this.#source, database, key),
      new DatasetReader(this.#cluster, database, key),
    ] as const;
    const difference = this.#unlessAllowed(await compareKey(pair, this.#rules, this.#valueBytes));
    if (difference?.isOfModule !== true || !this.#rules.skipsModules) return difference;
    this.#report.skip(keyName(database, key));
    return undefined;
  }

  /** Resolves once the recheck is queued. It finishes in the background. */
  async #startRecheck(name: string, first: NonNullable<Observation>, check: () => Promise<Observation>): Promise<void> {
    const bytes = name.length + RECHECK_OVERHEAD_BYTES;
    await this.#recheckBytes.acquire(bytes);
    this.#report.rechecking++;
    const checkLater = async (): Promise<Observation> => {
      await setTimeout(this.#rules.recheckDelayMs);
      return this.#laterChecks.run(1, check);
    };
    const finish = (finding: Finding | undefined): void => {
      this.#report.rechecking--;
      if (finding === undefined) this.#report.equalOnRecheck++;
      else this.#report.add(name, finding);
      this.#recheckBytes.release(bytes);
    };
    recheck(first, checkLater).then(finish).catch(this.#fail);
  }

  /** Reports every key of a database that exists on one side only. */
  async #listAll(dataset: Dataset, database: number, difference: Difference): Promise<void> {
    if (this.#unlessAllowed(difference) === undefined) return;
    const reason = `${difference.reason}: the ${dataset === this.#source ? 'cluster' : 'source'} has no database ${database}`;
    for await (const keys of dataset.keys(database)) {
      this.#report[dataset === this.#source ? 'sourceKeys' : 'clusterKeys'] += keys.length;
      for (const key of keys) this.#report.add(keyName(database, key), { verdict: 'different', reason });
    }
  }

  #unlessAllowed(difference: Difference | undefined): Difference | undefined {
    const isAllowed = difference?.onlyIn !== undefined && difference.onlyIn === this.#rules.allowsExtraIn;
    return isAllowed ? undefined : difference;
  }
}

function keyName(database: number, key: Buffer): string {
  return `db ${database} ${quoted(key)}`;
}

function catchUnreadable(error: unknown): UnreadableKey {
  if (error instanceof UnreadableKey) return error;
  throw error;
}
