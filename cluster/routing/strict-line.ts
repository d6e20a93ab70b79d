/**
 * What one client asks of strict keys. It takes effect in the order of the calls, whatever the keys are, as on one server. Each request is a
 * transaction; only a get that is alone is tried without one.
 */

import type { CommandRequest } from '../collections/key-command.js';
import type { CommandDone, Keys, ModifyDone, RunWithin, WriteDone } from '../executor/keys.js';
import { LEADER_GONE, type WantedKey } from '../executor/locked-key.js';
import type { StrictKeys } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { ReadDone } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';

const NO_LEAD: Failure = { code: 'Unavailable', reason: 'no node that has a majority leads the key' };

export type Done = (failure: Failure | undefined) => void;
/** Begins a transaction behind all earlier ones of the client. */
type Begin = (wanted: readonly WantedKey[], run: RunWithin, done: Done) => void;

/** A get without a transaction. */
interface ReadAlone {
  withdraw(): boolean;
  /** Does the same as a transaction. */
  readonly instead: () => void;
  /** What the client has asked since. */
  readonly behind: (() => void)[];
}

export class StrictLine {
  #underWay = 0;
  #reading: ReadAlone | undefined;

  constructor(
    private readonly strict: StrictKeys,
    private readonly begin: Begin,
  ) {}

  transact(wanted: readonly WantedKey[], run: RunWithin, done: Done): void {
    const reading = this.#reading;
    if (reading?.withdraw() === false) {
      reading.behind.push(() => this.transact(wanted, run, done));
      return;
    }
    this.#reading = undefined;
    reading?.instead();
    this.#underWay++;
    this.begin(wanted, run, (failure) => {
      this.#underWay--;
      done(failure === LEADER_GONE || failure?.code === 'WriteQuorumNotMet' ? NO_LEAD : failure);
    });
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    const instead = (): void =>
      this.#run<ObjectBytes | undefined>(
        address,
        (within, end) => within.get(address, undefined, (_state, failure, object) => end(failure, object)),
        (failure, object) => done(state, failure, object),
      );
    const isAlone = this.#underWay === 0 && this.#reading === undefined;
    const behind: (() => void)[] = [];
    const ended = (object: ObjectBytes | null | undefined): void => {
      this.#reading = undefined;
      if (object === undefined) instead();
      // Before the answer: that may bring further requests.
      for (const next of behind) next();
      if (object !== undefined) done(state, undefined, object ?? undefined);
    };
    const read = isAlone ? this.strict.read(address, ended) : undefined;
    if (read === undefined) instead();
    else this.#reading = { withdraw: () => read.withdraw(), instead, behind };
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    this.#run<ObjectBytes | undefined>(
      address,
      (within, end) =>
        within.put(address, context, written, undefined, (_state, failure, object) => end(failure, object)),
      (failure, object) => done(state, failure, object),
    );
  }

  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    this.#run<readonly [boolean, Buffer | undefined, ObjectBytes | undefined]>(
      address,
      (within, end) => within.modify(address, change, undefined, (_state, failure, ...result) => end(failure, result)),
      (failure, [applied, previous, object] = [false, undefined, undefined]) =>
        done(state, failure, applied, previous, object),
    );
  }

  command(address: Address, request: CommandRequest, done: CommandDone): void {
    this.#run<Buffer | undefined>(address, (within, end) => within.command(address, request, end), done);
  }

  /** `ask` may run several times. Its last result counts. */
  #run<R>(
    address: Address,
    ask: (within: Keys, end: (failure: Failure | undefined, result: R) => void) => void,
    done: (failure: Failure | undefined, result: R | undefined) => void,
  ): void {
    let failed: Failure | undefined;
    let last: R | undefined;
    const run: RunWithin = (within, end) =>
      ask(within, (failure, result) => {
        [failed, last] = [failure, result];
        end();
      });
    this.transact([{ address, reads: true }], run, (failure) => done(failure ?? failed, failure ? undefined : last));
  }
}
