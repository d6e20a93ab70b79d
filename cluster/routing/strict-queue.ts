/**
 * Orders one client's requests on strict keys. They take effect in call order across all keys, as on a single server.
 * Each request is a transaction, except that a get first tries a direct read if nothing else is in flight.
 */

import type { CommandRequest } from '../collections/key-command.js';
import type { CommandDone, Keys, ModifyDone, TransactionBody, WriteDone } from '../executor/keys.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { FastReadDone, StrictKeys } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { ReadDone } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { Update } from '../updates/update.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import type { ClientReads } from './client-reads.js';

const NO_LEADER: Failure = { code: 'Unavailable', reason: 'no node that has a majority leads the key' };

export type Done = (failure: Failure | undefined) => void;
/** Starts a transaction, ordered after the client's earlier ones. */
type Begin = (wanted: readonly WantedKey[], run: TransactionBody, done: Done) => void;

/** A get without a transaction. */
interface DirectRead {
  withdraw(): boolean;
  readonly runAsTransaction: () => void;
  /** The client's later requests, which wait for this read. */
  readonly queued: (() => void)[];
}

export class StrictQueue {
  #inFlight = 0;
  #reading: DirectRead | undefined;

  constructor(
    private readonly strict: StrictKeys,
    private readonly reads: Pick<ClientReads, 'evaluate'>,
    private readonly begin: Begin,
  ) {}

  transact(wanted: readonly WantedKey[], run: TransactionBody, done: Done): void {
    const reading = this.#reading;
    if (reading?.withdraw() === false) {
      reading.queued.push(() => this.transact(wanted, run, done));
      return;
    }
    this.#reading = undefined;
    reading?.runAsTransaction();
    this.#inFlight++;
    this.begin(wanted, run, (failure) => {
      this.#inFlight--;
      done(failure?.code === 'LeaderGone' || failure?.code === 'WriteQuorumNotMet' ? NO_LEADER : failure);
    });
  }

  /** The object is evaluated at the time of the read. By the time of the reply, a renewal may have replaced its TTL. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    const runAsTransaction = (): void =>
      this.#run<readonly [ObjectBytes | undefined, number]>(
        address,
        (within, end) =>
          within.get(address, undefined, (_state, failure, object) => end(failure, [object, within.nowMs()])),
        (failure, [object, nowMs] = [undefined, 0]) => this.reads.evaluate(state, done, failure, object, nowMs),
      );
    const isIdle = this.#inFlight === 0 && this.#reading === undefined;
    const queued: (() => void)[] = [];
    const ended: FastReadDone = (object, nowMs) => {
      this.#reading = undefined;
      if (object === undefined) runAsTransaction();
      // Start the queued requests first, because the reply may trigger new ones.
      for (const next of queued) next();
      if (object !== undefined) this.reads.evaluate(state, done, undefined, object ?? undefined, nowMs);
    };
    const read = isIdle ? this.strict.read(address, ended) : undefined;
    if (read === undefined) runAsTransaction();
    else this.#reading = { withdraw: () => read.withdraw(), runAsTransaction, queued };
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    this.#run<ObjectBytes | undefined>(
      address,
      (within, end) =>
        within.put(address, context, written, undefined, (_state, failure, object) => end(failure, object)),
      (failure, object) => done(state, failure, object),
    );
  }

  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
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

  /** `operation` may run several times. Only its last result is reported. */
  #run<R>(
    address: Address,
    operation: (within: Keys, end: (failure: Failure | undefined, result: R) => void) => void,
    done: (failure: Failure | undefined, result: R | undefined) => void,
  ): void {
    let failed: Failure | undefined;
    let last: R | undefined;
    const run: TransactionBody = (within, end) =>
      operation(within, (failure, result) => {
        [failed, last] = [failure, result];
        end();
      });
    this.transact([{ address, reads: true }], run, (failure) => done(failure ?? failed, failure ? undefined : last));
  }
}
