/** The keys of a Redis Cluster, which may go from one master to another. The README says why each ends as it is at the source. */
import { setTimeout } from 'node:timers/promises';
import { slotOf } from '../../../cluster/ring/slots.js';
import { isPassing } from '../../client/patience.js';
import { CopyNeeded } from './fault.js';
import { SlotOwners } from './slot-owners.js';
import { type SourceCommand, wordsOf } from './source-parser.js';
import type { PlacedKey } from './touched-keys.js';
import type { ReadValue, ValueReader } from './value-reader.js';

const REDIRECTION = /^(MOVED|ASK) \d+ (.*):(\d+)$/;
/** A key is looked for during ten seconds: a master may be new, or just being replaced. */
const TRIES_MAX = 100;
const PAUSE_MS = 100;
/** `MOVED` and `ASK` are followed at once. */
const TRIES_AT_ONCE = 3;

/** One master, as far as its keys are concerned. */
export interface KeyHolder {
  readonly reader: ValueReader;
  /** A value that was read from it is written here. */
  holds(value: ReadValue): void;
}

/** What a master's part of the copy has to know of the others. */
export interface Share {
  /** Another number: a slot has begun to move. */
  readonly changes: () => number;
  /** Whether what this master says of the key may be written. If not, the key has to be read anew. */
  readonly owns: (key: Pick<PlacedKey, 'name'>) => boolean;
  /** Whether a command is about the cluster, and nothing to run. Throws `CopyNeeded` if it deletes keys that it does not name. */
  readonly isAside: (command: Pick<SourceCommand, 'name' | 'bytes'>) => boolean;
  /** Reads keys where they are now, and has them written. Resolves to what `write` does: whether they were. */
  readonly renew: (keys: readonly PlacedKey[], write: (values: ReadValue[]) => Promise<boolean>) => Promise<boolean>;
}

export class ClusterKeys {
  readonly slots = new SlotOwners<KeyHolder>();
  /** Whether a master has dropped slots as a whole, without a `DEL` for each key. */
  wereTrimmed = false;
  readonly #masters: () => readonly KeyHolder[];
  #turn: Promise<unknown> = Promise.resolve();

  constructor(masters: () => readonly KeyHolder[]) {
    this.#masters = masters;
  }

  shareOf(master: KeyHolder): Share {
    return {
      changes: () => this.slots.changes,
      owns: ({ name }) => this.slots.admits(master, slotOf(name)),
      isAside: (command) => this.#isAside(command),
      renew: (keys, write) => this.alone(() => this.#renew(master, keys, write)),
    };
  }

  /** While no key is being read anew: of two values of a key the later one must be written last. */
  alone<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }

  #isAside(command: Pick<SourceCommand, 'name' | 'bytes'>): boolean {
    const { name } = command;
    const isFlush = name === 'cluster' ? /^flushslot$/i.test(String(wordsOf(command)[1])) : /^s?flush/.test(name);
    if (isFlush) throw new CopyNeeded('a master of the source was flushed');
    if (name === 'trimslots') this.wereTrimmed = true;
    return name === 'trimslots' || name === 'cluster';
  }

  async #renew(master: KeyHolder, keys: readonly PlacedKey[], write: Parameters<Share['renew']>[1]): Promise<boolean> {
    const found = await Promise.all(keys.map((key) => this.#find(master, key)));
    if (!(await write(found.map(({ value }) => value)))) return false;
    for (const { holder, value } of found) holder.holds(value);
    return true;
  }

  async #find(first: KeyHolder, key: PlacedKey): Promise<{ readonly holder: KeyHolder; readonly value: ReadValue }> {
    const slot = slotOf(key.name);
    let [holder, isAsking] = [first, false];
    for (let tries = 1; ; tries++) {
      // Before the value is read: no command of another master may run behind it unnoticed.
      this.slots.admits(holder, slot);
      try {
        return { holder, value: await holder.reader.read(key, isAsking) };
      } catch (error) {
        if (!(error instanceof Error) || tries === TRIES_MAX) throw error;
        const [, word, host, port] = REDIRECTION.exec(error.message) ?? [];
        if (word === undefined && !isPassing(error)) throw error;
        const wanted = host || holder.reader.address.host;
        const next = this.#masters().find(
          ({ reader: { address } }) => address.host === wanted && address.port === Number(port),
        );
        [holder, isAsking] = next === undefined ? [first, false] : [next, word === 'ASK'];
        if (word !== undefined) this.slots.move(slot);
        if (tries >= TRIES_AT_ONCE) await setTimeout(PAUSE_MS);
      }
    }
  }
}
