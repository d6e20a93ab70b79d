/** Long values, short ones and deletions of a few keys at random, while files are collected, the disk fails, the process dies and the power goes. */
import test from 'ava';
import fc from 'fast-check';
import { byMode } from '../../../../run-mode.js';
import { failingSyncs, failingWrites } from './failing-writes.js';
import { SyncedFiles } from './power-loss.js';
import { write } from './store-contract.js';
import {
  deletion,
  folderOf,
  long,
  openValues,
  passUntil,
  ROUND_MS,
  SETTLE_MS,
  short,
  textOf,
  type ValueFolder,
  valueFilesOf,
} from './value-folder.js';

const KEYS = ['a', 'b', 'c', 'd'];
const FILE_BYTES = 10_000;
const RUNS = byMode(12, 40);

const synced = await SyncedFiles.watch();

type As = 'long' | 'short' | 'deleted';
type Lost = 'nothing' | 'process' | 'power';

interface Write {
  readonly kind: 'write';
  readonly keys: readonly string[];
  readonly as: readonly As[];
  readonly sync: boolean;
  /** Otherwise the next step comes before it is done. */
  readonly isAwaited: boolean;
  readonly fails: 'no' | 'write' | 'sync';
}

type Step =
  | Write
  | { readonly kind: 'pass'; readonly ms: number }
  | { readonly kind: 'collect' }
  | { readonly kind: 'empty' }
  | { readonly kind: 'restart'; readonly lost: Lost };

const oneWrite: fc.Arbitrary<Write> = fc.record({
  kind: fc.constant('write' as const),
  keys: fc.uniqueArray(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 3 }),
  as: fc.array(fc.constantFrom<As>('long', 'long', 'short', 'deleted'), { minLength: 3, maxLength: 3 }),
  sync: fc.boolean(),
  isAwaited: fc.boolean(),
  fails: fc.constantFrom('no', 'no', 'no', 'no', 'no', 'no', 'write', 'sync'),
});
const lost = fc.constantFrom<Lost>('nothing', 'process', 'power');
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 10, arbitrary: oneWrite },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('pass' as const), ms: fc.constantFrom(0, SETTLE_MS, ROUND_MS) }),
  },
  { weight: 2, arbitrary: fc.constant({ kind: 'collect' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'empty' as const }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('restart' as const), lost }) },
);

test.serial(
  'whatever a crash takes, each key has what was last acknowledged, or synced, of it or something later',
  async (t) => {
    const chances = fc.infiniteStream(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }));
    const property = fc.asyncProperty(
      fc.array(step, { minLength: 5, maxLength: 40 }),
      chances,
      async (steps, chance) => {
        const keys = new Map(KEYS.map((key) => [key, new KeyPast()]));
        let folder = await openValues(folderOf(t), FILE_BYTES);
        let writer = new Writer(folder, keys);
        for (const one of [...steps, { kind: 'restart', lost: 'power' } as const]) {
          if (one.kind === 'write') await writer.write(one);
          else if (one.kind === 'pass') await folder.timers.advance(one.ms);
          else if (one.kind === 'collect') await writer.collect();
          else if (one.kind === 'empty') await writer.empty();
          else {
            let { dir } = folder;
            if (one.lost !== 'nothing') {
              if (chance.next().value < 0.5) synced.logsAreSynced(dir);
              for (const past of keys.values()) past.freeze();
              synced.copy(dir, `${dir}'`, one.lost, () => chance.next().value);
              dir = `${dir}'`;
            }
            await writer.idle();
            await folder.store.close();
            folder = await openValues(dir, FILE_BYTES);
            writer = new Writer(folder, keys);
            for (const [key, past] of keys) {
              const found = await textOf(folder.store, key);
              t.true(past.restart(found, one.lost), `${key} is ${found} without ${one.lost}: ${past}`);
            }
            t.deepEqual(folder.log.errors(), []);
          }
        }
        await folder.store.close();
      },
    );
    await fc.assert(property, { numRuns: RUNS, includeErrorInReport: true, endOnFailure: true });
  },
);

/** What a key was given, the oldest first. */
class KeyPast {
  #all: { readonly version: number; readonly text: string | undefined }[] = [{ version: 0, text: undefined }];
  /** Neither the death of the process nor a loss of power may leave anything older than these versions. */
  acknowledged = 0;
  #synced = 0;
  #isFrozen = false;

  begin(version: number, text: string | undefined): void {
    this.#all.push({ version, text });
  }

  /** `isSynced`: all that was acknowledged when a synced write began, or was in it. */
  end(version: number, isSynced: boolean): void {
    if (this.#isFrozen) return;
    this.acknowledged = Math.max(this.acknowledged, version);
    if (isSynced) this.#synced = Math.max(this.#synced, version);
  }

  /** What is acknowledged from now on the crash may have taken. */
  freeze(): void {
    this.#isFrozen = true;
  }

  /** Whether the next start may find this. It counts from then on. */
  restart(text: string | undefined, lost: Lost): boolean {
    const least = lost === 'power' ? this.#synced : this.acknowledged;
    const found = this.#all.find((one) => one.version >= least && one.text === text);
    if (found === undefined) return false;
    this.#isFrozen = false;
    this.acknowledged = found.version;
    if (lost === 'power') this.#synced = found.version;
    this.#all = this.#all.filter(({ version }) => version >= this.#synced && version <= found.version);
    return true;
  }

  toString(): string {
    const all = this.#all.map(({ version, text }) => `${version}${text === undefined ? ' deleted' : ''}`);
    return `${all.join(', ')}; acknowledged ${this.acknowledged}, synced ${this.#synced}`;
  }
}

let version = 0;

const DELETION: Write = {
  kind: 'write',
  keys: [],
  as: KEYS.map(() => 'deleted'),
  sync: false,
  isAwaited: true,
  fails: 'no',
};

/** Writes to the store of one start. */
class Writer {
  readonly #folder: ValueFolder;
  readonly #keys: ReadonlyMap<string, KeyPast>;
  #writing: Promise<void>[] = [];

  constructor(folder: ValueFolder, keys: ReadonlyMap<string, KeyPast>) {
    this.#folder = folder;
    this.#keys = keys;
  }

  async write(one: Write): Promise<void> {
    // Only this one is to fail.
    if (one.fails !== 'no') await this.idle();
    const restore = { no: () => undefined, write: failingWrites, sync: failingSyncs }[one.fails]();
    const written = this.#write(one);
    this.#writing.push(written);
    if (one.isAwaited || one.fails !== 'no') await written;
    restore?.();
  }

  async idle(): Promise<void> {
    await Promise.all(this.#writing.splice(0));
  }

  /** Gives files a chance to be removed. */
  async collect(): Promise<void> {
    await this.idle();
    // One for each key, and one of which a write failed.
    await passUntil(this.#folder, () => valueFilesOf(this.#folder.dir).length <= KEYS.length + 1);
  }

  /** Leaves no file but the one that is open. */
  async empty(): Promise<void> {
    await this.write({ ...DELETION, keys: KEYS });
    await passUntil(this.#folder, () => valueFilesOf(this.#folder.dir).length <= 1);
  }

  async #write({ keys, as, sync }: Write): Promise<void> {
    const number = ++version;
    const rows = keys.map((key, i) => {
      this.#keys.get(key)?.begin(number, as[i] === 'deleted' ? undefined : `${number}`);
      if (as[i] === 'deleted') return deletion(key);
      return (as[i] === 'long' ? long : short)(key, `${number}`);
    });
    const before = [...this.#keys.values()].map((past) => ({ past, acknowledged: past.acknowledged }));
    try {
      await write(this.#folder.store, rows, sync);
    } catch {
      return;
    }
    for (const key of keys) this.#keys.get(key)?.end(number, sync);
    if (!sync) return;
    synced.logsAreSynced(this.#folder.dir);
    for (const { past, acknowledged } of before) past.end(acknowledged, true);
  }
}
