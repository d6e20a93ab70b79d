/** The keys of a command, and what it does to them. It is told what it would be told without this. */

import type { CommandRequest } from '../../../cluster/collections/key-command.js';
import { requestBytes } from '../../../cluster/collections/key-command.js';
import type {
  ClientPut,
  CommandDone,
  Keys,
  LongRead,
  ModifyDone,
  OpenKey,
  PutsDone,
  RunWithin,
  WriteDone,
} from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { ReadDone } from '../../../cluster/quorum/get.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Change } from '../../../cluster/updates/change.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import type { Written } from '../../../cluster/versioning/encoded.js';
import type { VersionVector } from '../../../cluster/versioning/object.js';
import type { KeysExpected } from '../../../cluster/wire/messages.js';
import { askingFacts, CHANGED, partsOf, TOLD, WAS_MISSING } from '../../datatypes/key-facts.js';
import { firstWords } from '../../datatypes/key-function.js';
import type { Deed } from './deed.js';

/** How many words of a function say what it does: `zadd key NX GT CH INCR`. */
const WORDS = 7;

/** What takes effect at once. */
export interface Step {
  readonly deeds: Deed[];
  hasEnded: boolean;
}

/** Hears of what a command does. */
export interface Witness {
  /** Whether it wants to know which keys are missing. That takes further reads. */
  readonly looksForMissing: boolean;
  readonly nowMs: () => number;
  readonly isThere: (address: Address, object: ObjectBytes | undefined) => boolean;
  begins(): Step;
  ended(step: Step): void;
}

export class WatchedKeys implements Keys {
  readonly #keys: Keys;
  readonly #witness: Witness;
  /** That to which all belongs that is done here. Undefined: each operation is a step by itself. */
  readonly #whole: Step | undefined;

  constructor(keys: Keys, witness: Witness, whole?: Step) {
    this.#keys = keys;
    this.#witness = witness;
    this.#whole = whole;
  }

  get usesUndeclared(): boolean {
    return this.#keys.usesUndeclared === true;
  }

  get missing(): readonly Address[] | undefined {
    return this.#keys.missing;
  }

  get isStuck(): boolean {
    return this.#keys.isStuck;
  }

  get ahead(): KeysExpected {
    return this.#keys.ahead;
  }

  givesUp(): void {
    this.#keys.givesUp();
  }

  runsAlone(): boolean {
    return this.#keys.runsAlone();
  }

  savepoint(): (() => void) | undefined {
    const undo = this.#keys.savepoint();
    const deeds = this.#whole?.deeds;
    if (undo === undefined || deeds === undefined) return undo;
    const count = deeds.length;
    return () => {
      undo();
      deeds.length = count;
    };
  }

  storedDatabase(number: number): number {
    return this.#keys.storedDatabase(number);
  }

  addressOf(db: number, key: Buffer): Address {
    return this.#keys.addressOf(db, key);
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (!this.#witness.looksForMissing) {
      this.#keys.get(address, state, done);
      return;
    }
    const step = this.#begin();
    const deed = deedOf(address, 'read');
    step.deeds.push(deed);
    this.#keys.get(address, undefined, (_state, failure, object) => {
      if (failure === undefined) deed.facts = TOLD | (this.#witness.isThere(address, object) ? 0 : WAS_MISSING);
      this.#end(step);
      done(state, failure, object);
    });
  }

  getTogether(addresses: readonly Address[], done: ReadDone<number>): void {
    if (!this.#witness.looksForMissing) this.#keys.getTogether(addresses, done);
    else for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const ended = this.#watchWrites([deedOf(address, 'write', written.expiryMs)]);
    this.#keys.put(address, context, written, undefined, (_state, failure, object) => {
      ended(failure, true);
      done(state, failure, object);
    });
  }

  putTogether(rows: readonly ClientPut[], done: PutsDone): void {
    const ended = this.#watchWrites(rows.map(({ address, written }) => deedOf(address, 'write', written.expiryMs)));
    this.#keys.putTogether(rows, (failure) => {
      ended(failure, true);
      done(failure);
    });
  }

  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    const ended = this.#watchWrites([this.#deedOfChange(address, change)]);
    this.#keys.modify(address, change, undefined, (_state, failure, applied, previous, object) => {
      ended(failure, applied);
      done(state, failure, applied, previous, object);
    });
  }

  elementsSeen(address: Address): VersionVector {
    return this.#keys.elementsSeen(address);
  }

  /** Who wants to know which keys are missing has to read them. */
  isOpen(address: Address): boolean {
    return !this.#witness.looksForMissing && this.#keys.isOpen(address);
  }

  openKey(address: Address, names?: readonly string[]): OpenKey | undefined {
    return this.#keys.openKey(address, names);
  }

  command(address: Address, request: CommandRequest, done: CommandDone, read?: LongRead): void {
    const step = this.#begin();
    const deed = deedOf(address, 'write', 0, firstWords(requestBytes(request), WORDS));
    step.deeds.push(deed);
    const told: CommandDone = (failure, answer) => {
      const { reply, facts } = answer === undefined ? { reply: undefined, facts: 0 } : partsOf(answer);
      deed.facts = facts;
      this.#end(step);
      done(failure, reply);
    };
    this.#keys.command(address, askingFacts(requestBytes(request)), told, read);
  }

  /** All that is done in a turn is one step. It may run again, with more keys. */
  transact(
    wanted: readonly WantedKey[],
    run: RunWithin,
    done: (failure: Failure | undefined) => void,
    mayNeedMore?: boolean,
  ): void {
    const step = this.#begin();
    const before = step.deeds.length;
    this.#keys.transact(
      wanted,
      (within, end) => {
        step.deeds.length = before;
        run(new WatchedKeys(within, this.#witness, step), end);
      },
      (failure) => {
        if (failure !== undefined) step.deeds.length = before;
        this.#end(step);
        done(failure);
      },
      mayNeedMore,
    );
  }

  #begin(): Step {
    return this.#whole ?? this.#witness.begins();
  }

  #end(step: Step): void {
    if (step !== this.#whole) this.#witness.ended(step);
  }

  #deedOfChange(address: Address, change: Change): Deed {
    const { kind } = change;
    if (kind === 'set') {
      return deedOf(address, 'write', change.keepExpiry ? 0 : change.expiryMs, [], change.answersPrevious);
    }
    if (kind === 'operate' && change.stands !== undefined) {
      return deedOf(address, 'write', change.stands.expiryMs, [change.stands.for]);
    }
    if (kind !== 'expire') return deedOf(address, kind === 'delete' ? 'delete' : 'write');
    const { expiryMs } = change;
    return deedOf(address, expiryMs !== 0 && expiryMs <= this.#witness.nowMs() ? 'delete' : 'expire', expiryMs);
  }

  /** Records writes that are about to begin, and reads which keys are missing if that is wanted. Returns the callback for their end. */
  #watchWrites(deeds: readonly Deed[]): (failure: Failure | undefined, isChanged: boolean) => void {
    const step = this.#begin();
    const missing = new Set<string>();
    for (const deed of deeds) {
      step.deeds.push(deed);
      if (!this.#witness.looksForMissing) continue;
      this.#keys.get(deed.address, deed.address, (address, failure, object) => {
        if (failure === undefined && !this.#witness.isThere(address, object)) missing.add(address.name);
      });
    }
    return (failure, isChanged) => {
      // Only the first write of a key creates it.
      for (const deed of failure === undefined ? deeds : []) {
        deed.facts = TOLD | (isChanged ? CHANGED : 0) | (missing.delete(deed.address.name) ? WAS_MISSING : 0);
      }
      this.#end(step);
    };
  }
}

function deedOf(
  address: Address,
  kind: Deed['kind'],
  expiryMs = 0,
  words: readonly string[] = [],
  looks = false,
): Deed {
  return { address, kind, words, expiryMs, looks, facts: 0 };
}
