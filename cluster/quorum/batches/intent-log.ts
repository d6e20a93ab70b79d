/**
 * Keeps a large commit record on the local disk while its rows are written, if no other node is its witness. Startup
 * completes the records that it finds whole, and drops the others.
 *
 * ```
 *   key     kind 11 | 0 0 0 | id u64 | step u32      big-endian, so that a scan returns the steps in order
 *   value   steps u32 | rows, as in a batch message
 * ```
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import type { Failure } from '../../failure.js';
import { type Store, StoreError } from '../../ports/store.js';
import { kindRange, STORAGE_KIND, storageKey } from '../../storage/disk/layout.js';
import { writeRows } from '../../storage/disk/store-calls.js';
import { syncStore } from '../../storage/disk/sync-store.js';
import { highestCounter } from '../../versioning/encoded.js';
import type { QuorumDependencies } from '../dependencies.js';
import { placementOf } from '../key-placement.js';
import { unpackRows, unpackSteps } from './batch-message.js';
import { Completion } from './completion.js';

const PREFIX = storageKey(STORAGE_KIND.intent, 0, 0, '');
const ID_BYTES = 8;
const STEP_BYTES = 4;
const COUNT_BYTES = 4;
const SCAN_ROWS = 16;

export class IntentLog {
  /** The records that `load` has found, by id. */
  readonly #loaded = new Map<number, { readonly count: number; readonly steps: Buffer[] }>();

  constructor(
    private readonly node: QuorumDependencies,
    private readonly store: Store,
  ) {}

  /**
   * Resolves once the record would survive a power loss. After a failure with `wroteNothing`, startup does not complete
   * it.
   */
  async add(id: number, steps: readonly Buffer[]): Promise<Failure | undefined> {
    const count = Buffer.alloc(COUNT_BYTES);
    count.writeUInt32LE(steps.length);
    let isLast = false;
    try {
      for (const [at, rows] of steps.entries()) {
        isLast = at === steps.length - 1;
        await writeRows(this.store, [{ key: keyOf(id, at), value: Buffer.concat([count, rows]) }], isLast);
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      // A failed write may still have reached the file.
      const isDeleted = await this.#delete(id, steps.length, isLast);
      return { code: 'StoreFailed', reason: error.message, wroteNothing: isDeleted || !isLast };
    }
  }

  /** Drops a record whose rows are written, once they would survive a power loss. */
  async remove(id: number, steps: number): Promise<void> {
    const { leaders, replica, world } = this.node;
    if (leaders.isStopped || (await replica.writeDirty()) !== undefined) return;
    const isSynced = await syncStore(this.store, world.clock.nowMs()).then(() => true, this.#report);
    if (isSynced === true) await this.#delete(id, steps);
  }

  /** Completes the records that `load` has found. */
  async recover(): Promise<void> {
    const { hybridClock, paths, routes, world } = this.node;
    for (const [id, { count, steps }] of this.#loaded) {
      this.#loaded.delete(id);
      const isReadable = (step: Buffer): boolean => {
        const rows = tryDecode(() => unpackRows(step, routes.partitionCount));
        for (const { object } of rows ?? []) hybridClock.observe(highestCounter(object));
        return rows !== undefined;
      };
      if (steps.length < count || !steps.every(isReadable)) {
        await this.#delete(id, count);
        continue;
      }
      paths['large record completed after a restart']++;
      world.log.info({ steps: count }, 'completing a large write that a crash interrupted');
      const completion = new Completion(this.node, () => unpackSteps(steps, routes.partitionCount), { scope: 'step' });
      void completion.ended.then(() => this.remove(id, count));
      // Without other replicas there is no peer to wait for, and an early return would expose a part of the record.
      const [first] = unpackRows(steps[0], routes.partitionCount);
      const isAlone = first !== undefined && placementOf(this.node, first.address).targets.length === 1;
      await (isAlone ? completion.ended : completion.whenSettled());
    }
  }

  /** Reads the records that a crash has interrupted. Rejects with `StoreError`. */
  async load(): Promise<void> {
    const records = this.#loaded;
    const { from, to } = kindRange(STORAGE_KIND.intent);
    const scan = this.store.scan(from, to);
    try {
      for (let rows = await scan.next(SCAN_ROWS); rows.length > 0;) {
        for (const { key, value } of rows) {
          if (key.length !== PREFIX.length + ID_BYTES + STEP_BYTES || value.length < COUNT_BYTES) continue;
          const id = Number(key.readBigUInt64BE(PREFIX.length));
          const record = records.get(id) ?? { count: value.readUInt32LE(0), steps: [] };
          record.steps.push(value.subarray(COUNT_BYTES));
          records.set(id, record);
        }
        rows = rows.length < SCAN_ROWS ? [] : await scan.next(SCAN_ROWS);
      }
    } finally {
      await scan.close();
    }
  }

  async #delete(id: number, steps: number, isSynced = false): Promise<boolean> {
    const deletions = Array.from({ length: steps }, (_, at) => ({ key: keyOf(id, at), value: undefined }));
    return (await writeRows(this.store, deletions, isSynced).then(() => true, this.#report)) === true;
  }

  /** A record that stays in the log is only written once more at the next start. */
  readonly #report = (error: unknown): void => {
    if (!(error instanceof StoreError)) throw error;
    if (!this.node.leaders.isStopped)
      this.node.world.log.warn({ reason: error.message }, 'could not remove a commit record from the disk');
  };
}

function keyOf(id: number, step: number): Buffer {
  const key = Buffer.concat([PREFIX], PREFIX.length + ID_BYTES + STEP_BYTES);
  key.writeBigUInt64BE(BigInt(id), PREFIX.length);
  key.writeUInt32BE(step, PREFIX.length + ID_BYTES);
  return key;
}
