/**
 * Randomized test of large values, small values and deletions under garbage collection, disk errors, process kills and
 * power loss.
 */
import test from 'ava';
import * as fc from 'fast-check';
import { byMode } from '../../../../run-mode.js';
import { draws } from '../../../draws.js';
import { failingSyncs, failingWrites } from './failing-writes.js';
import { SyncedFiles } from './power-loss.js';
import { write } from './store-contract.js';
import {
  CHECKPOINT_MS,
  collectUntil,
  deletion,
  long,
  openValues,
  ROUND_MS,
  short,
  tempStoreDir,
  textOf,
  type ValueFixture,
  valueFilesOf,
} from './value-fixture.js';

const KEYS = ['a', 'b', 'c', 'd'];
const FILE_BYTES = 10_000;
const RUNS = byMode(12, 40);

const synced = await SyncedFiles.watch();

type ValueKind = 'long' | 'short' | 'deleted';
type Lost = 'nothing' | 'process' | 'power';

interface Write {
  readonly kind: 'write';
  readonly keys: readonly string[];
  readonly as: readonly ValueKind[];
  readonly sync: boolean;
  /** If false, the next step starts while this write is in flight. */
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
  as: fc.array(fc.constantFrom<ValueKind>('long', 'long', 'short', 'deleted'), { minLength: 3, maxLength: 3 }),
  sync: fc.boolean(),
  isAwaited: fc.boolean(),
  fails: fc.constantFrom('no', 'no', 'no', 'no', 'no', 'no', 'write', 'sync'),
});
const lost = fc.constantFrom<Lost>('nothing', 'process', 'power');
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 10, arbitrary: oneWrite },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('pass' as const), ms: fc.constantFrom(0, CHECKPOINT_MS, ROUND_MS) }),
  },
  { weight: 2, arbitrary: fc.constant({ kind: 'collect' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'empty' as const }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('restart' as const), lost }) },
);

test.serial('a kill never loses an acknowledged value, and power loss never loses a synced one', async (t) => {
  const randomStreams = draws(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }));
  const property = fc.property(
    fc.array(step, { minLength: 5, maxLength: 40 }),
    randomStreams,
    async (steps, random) => {
      const keys = new Map(KEYS.map((key) => [key, new KeyHistory()]));
      let fixture = await openValues(tempStoreDir(t), FILE_BYTES);
      let writer = new Writer(fixture, keys);
      for (const one of [...steps, { kind: 'restart', lost: 'power' } as const]) {
        if (one.kind === 'write') await writer.write(one);
        else if (one.kind === 'pass') await fixture.timers.advance(one.ms);
        else if (one.kind === 'collect') await writer.collect();
        else if (one.kind === 'empty') await writer.empty();
        else {
          let { dir } = fixture;
          if (one.lost !== 'nothing') {
            if (random() < 0.5) synced.markLogsSynced(dir);
            for (const history of keys.values()) history.freeze();
            synced.copy(dir, `${dir}'`, one.lost, random);
            dir = `${dir}'`;
          }
          await writer.idle();
          await fixture.store.close();
          fixture = await openValues(dir, FILE_BYTES);
          writer = new Writer(fixture, keys);
          for (const [key, history] of keys) {
            const found = await textOf(fixture.store, key);
            t.true(history.restart(found, one.lost), `${key} is ${found} after losing ${one.lost}: ${history}`);
          }
          t.deepEqual(fixture.log.errors(), []);
        }
      }
      await fixture.store.close();
    },
  );
  await fc.assert(property, {
    numRuns: RUNS,
    endOnFailure: true,
    plugins: [fc.defaultReporter({ includeErrorInReport: true })],
  });
});

/** The versions written to one key, oldest first. */
class KeyHistory {
  #all: { readonly version: number; readonly text: string | undefined }[] = [{ version: 0, text: undefined }];
  /** The oldest version allowed after a process kill (`acknowledged`) and after power loss (`#synced`). */
  acknowledged = 0;
  #synced = 0;
  #isFrozen = false;

  begin(version: number, text: string | undefined): void {
    this.#all.push({ version, text });
  }

  /**
   * Records an acknowledgement. `isSynced`: the version was in a synced write, or was acknowledged before one began.
   */
  end(version: number, isSynced: boolean): void {
    if (this.#isFrozen) return;
    this.acknowledged = Math.max(this.acknowledged, version);
    if (isSynced) this.#synced = Math.max(this.#synced, version);
  }

  /** Marks the moment of the crash. Later acknowledgements are ignored. */
  freeze(): void {
    this.#isFrozen = true;
  }

  /** Returns whether `text` is a legal value after the restart. If so, it becomes the new baseline. */
  restart(text: string | undefined, lost: Lost): boolean {
    const min = lost === 'power' ? this.#synced : this.acknowledged;
    const found = this.#all.find((one) => one.version >= min && one.text === text);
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

/** Writes to the store between two restarts. */
class Writer {
  readonly #fixture: ValueFixture;
  readonly #keys: ReadonlyMap<string, KeyHistory>;
  #writing: Promise<void>[] = [];

  constructor(fixture: ValueFixture, keys: ReadonlyMap<string, KeyHistory>) {
    this.#fixture = fixture;
    this.#keys = keys;
  }

  async write(one: Write): Promise<void> {
    // Drain earlier writes so that the fault hits only this one.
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

  /** Runs garbage collection until few value files remain. */
  async collect(): Promise<void> {
    await this.idle();
    // Allow one file per key, plus one with a failed write.
    await collectUntil(this.#fixture, () => valueFilesOf(this.#fixture.dir).length <= KEYS.length + 1);
  }

  /** Deletes all keys and waits until only the active value file remains. */
  async empty(): Promise<void> {
    await this.write({ ...DELETION, keys: KEYS });
    await collectUntil(this.#fixture, () => valueFilesOf(this.#fixture.dir).length <= 1);
  }

  async #write({ keys, as, sync }: Write): Promise<void> {
    const number = ++version;
    const rows = keys.map((key, i) => {
      this.#keys.get(key)?.begin(number, as[i] === 'deleted' ? undefined : `${number}`);
      if (as[i] === 'deleted') return deletion(key);
      return (as[i] === 'long' ? long : short)(key, `${number}`);
    });
    const before = [...this.#keys.values()].map((history) => ({ history, acknowledged: history.acknowledged }));
    try {
      await write(this.#fixture.store, rows, sync);
    } catch {
      return;
    }
    for (const key of keys) this.#keys.get(key)?.end(number, sync);
    if (!sync) return;
    synced.markLogsSynced(this.#fixture.dir);
    for (const { history, acknowledged } of before) history.end(acknowledged, true);
  }
}
