/**
 * Tracks keys as they move between the masters of a source Redis Cluster. "Slot migration" in `../README.md` explains
 * why every key converges to its value at the source.
 */
import { setTimeout } from 'node:timers/promises';
import { slotOf } from '../../../cluster/ring/slots.js';
import { isTransient } from '../../client/retry.js';
import { CopyNeeded } from './errors.js';
import { SlotOwners } from './slot-owners.js';
import { type SourceCommand, wordsOf } from './source-parser.js';
import type { DbKey } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';

const REDIRECTION = /^(MOVED|ASK) \d+ (.*):(\d+)$/;
/** Retry a key for ten seconds, because its master may be new or failing over. */
const TRIES_MAX = 100;
const PAUSE_MS = 100;
/** The first attempts follow `MOVED` and `ASK` without delay. */
const IMMEDIATE_TRIES = 3;

/** A source master from which keys can be read. */
export interface SourceMaster {
  readonly reader: ValueReader;
  /** Called once a value read from this master has been written to the cluster. */
  onRefetched(value: ReadValue): void;
}

/** The cluster-wide slot state, as needed by the follower of one master. */
export interface ShardView {
  /** A counter that changes whenever a slot starts migrating. */
  readonly changes: () => number;
  /** Whether this master's writes to the key may be applied. If not, the key must be refetched. */
  readonly owns: (key: Pick<DbKey, 'name'>) => boolean;
  /**
   * Whether a command only manages the source cluster and must be skipped. Throws `CopyNeeded` for flushes, which
   * delete keys without naming them.
   */
  readonly isControlCommand: (command: Pick<SourceCommand, 'name' | 'bytes'>) => boolean;
  /**
   * Reads keys from their current masters and passes the values to `write`. Resolves to whether the write succeeded.
   */
  readonly refetch: (keys: readonly DbKey[], write: (values: ReadValue[]) => Promise<boolean>) => Promise<boolean>;
}

export class ClusterKeys {
  readonly slots = new SlotOwners<SourceMaster>();
  /** Whether a master has dropped entire slots without a `DEL` per key. */
  wereTrimmed = false;
  readonly #masters: () => readonly SourceMaster[];
  #queue: Promise<unknown> = Promise.resolve();

  constructor(masters: () => readonly SourceMaster[]) {
    this.#masters = masters;
  }

  viewFor(master: SourceMaster): ShardView {
    return {
      changes: () => this.slots.changes,
      owns: ({ name }) => this.slots.admits(master, slotOf(name)),
      isControlCommand: (command) => this.#isControlCommand(command),
      refetch: (keys, write) => this.exclusively(() => this.#refetch(master, keys, write)),
    };
  }

  /** Serializes `work` with all refetches, so that an older value of a key never overwrites a newer one. */
  exclusively<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #isControlCommand(command: Pick<SourceCommand, 'name' | 'bytes'>): boolean {
    const { name } = command;
    const isFlush = name === 'cluster' ? /^flushslot$/i.test(String(wordsOf(command)[1])) : /^s?flush/.test(name);
    if (isFlush) throw new CopyNeeded('a master of the source was flushed');
    if (name === 'trimslots') this.wereTrimmed = true;
    return name === 'trimslots' || name === 'cluster';
  }

  async #refetch(
    master: SourceMaster,
    keys: readonly DbKey[],
    write: Parameters<ShardView['refetch']>[1],
  ): Promise<boolean> {
    const found = await Promise.all(keys.map((key) => this.#find(master, key)));
    if (!(await write(found.map(({ value }) => value)))) return false;
    for (const { holder, value } of found) holder.onRefetched(value);
    return true;
  }

  async #find(first: SourceMaster, key: DbKey): Promise<{ readonly holder: SourceMaster; readonly value: ReadValue }> {
    const slot = slotOf(key.name);
    let [holder, isAsking] = [first, false];
    for (let tries = 1; ; tries++) {
      // Report the access before reading, so that a command from another master can't be applied on top of this value
      // unnoticed.
      this.slots.admits(holder, slot);
      try {
        return { holder, value: await holder.reader.read(key, isAsking) };
      } catch (error) {
        if (!(error instanceof Error) || tries === TRIES_MAX) throw error;
        const [, word, host, port] = REDIRECTION.exec(error.message) ?? [];
        if (word === undefined && !isTransient(error)) throw error;
        const wanted = host || holder.reader.address.host;
        const next = this.#masters().find(
          ({ reader: { address } }) => address.host === wanted && address.port === Number(port),
        );
        [holder, isAsking] = next === undefined ? [first, false] : [next, word === 'ASK'];
        if (word !== undefined) this.slots.move(slot);
        if (tries >= IMMEDIATE_TRIES) await setTimeout(PAUSE_MS);
      }
    }
  }
}
