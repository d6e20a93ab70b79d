/** A transparent `Keys` wrapper that records a command's key accesses for keyspace notifications. */

import type { CommandRequest } from '../../../cluster/collections/key-command.js';
import type {
  ClientPut,
  CommandDone,
  ForwardableProgram,
  Keys,
  LargeRead,
  ModifyDone,
  OpenKey,
  PutsDone,
  TransactionBody,
  WriteDone,
} from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { ReadDone } from '../../../cluster/quorum/get.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Update } from '../../../cluster/updates/update.js';
import type { ObjectBytes, Written } from '../../../cluster/versioning/codec.js';
import { collectionTypeOf } from '../../../cluster/versioning/collection.js';
import type { VersionVector } from '../../../cluster/versioning/object.js';
import { type Expiring, expiryAt, NO_EXPIRY } from '../../../cluster/versioning/ttl.js';
import type { KeyPrefetcher } from '../../../cluster/wire/messages.js';
import { CHANGED, HAS_FACTS, REQUESTED, splitFacts, WAS_MISSING } from '../../datatypes/key-facts.js';
import { ALL_ELEMENTS, firstWords, withFacts } from '../../datatypes/key-function.js';
import type { KeyAccess, ObservedState } from './key-access.js';

/** Number of leading arguments needed to determine the event, as in `zadd key NX GT CH INCR`. */
const LEADING_ARGS = 7;
/** The options of these commands may follow any number of fields. */
const TRAILING_OPTIONS = /^h[gs]etex$/i;

/** A group of key accesses that take effect atomically. */
export interface Step {
  readonly accesses: KeyAccess[];
  end(): void;
}

/** Receives the steps of a command. */
export interface KeyObserver {
  /** Whether the observer needs to know the previous state of keys, which costs extra reads. */
  readonly detectsMissing: boolean;
  /** Whether the command works on a hash, and the observer needs the written fields. */
  readonly needsFields: boolean;
  /** Returns undefined if a plain read of this object would find no value. */
  readonly stateOf: (address: Address, object: ObjectBytes | undefined, nowMs: number) => ObservedState | undefined;
  beginStep(): Step;
}

export class ObservedKeys implements Keys {
  readonly #keys: Keys;
  readonly #observer: KeyObserver;
  /** The step of the enclosing transaction. If undefined, each operation is its own step. */
  readonly #outerStep: Step | undefined;

  constructor(keys: Keys, observer: KeyObserver, outerStep?: Step) {
    this.#keys = keys;
    this.#observer = observer;
    this.#outerStep = outerStep;
  }

  get missing(): readonly Address[] | undefined {
    return this.#keys.missing;
  }

  get isStuck(): boolean {
    return this.#keys.isStuck;
  }

  get prefetcher(): KeyPrefetcher {
    return this.#keys.prefetcher;
  }

  abortRun(failure?: Failure): void {
    this.#keys.abortRun(failure);
  }

  get runsOf(): object | undefined {
    return this.#keys.runsOf;
  }

  rerunAfter(fetch: () => Promise<unknown>, finishesRun?: boolean): void {
    this.#keys.rerunAfter?.(fetch, finishesRun);
  }

  requireOwnBatch(): boolean {
    return this.#keys.requireOwnBatch();
  }

  savepoint(): (() => void) | undefined {
    const undo = this.#keys.savepoint();
    const accesses = this.#outerStep?.accesses;
    if (undo === undefined || accesses === undefined) return undo;
    const count = accesses.length;
    return () => {
      undo();
      accesses.length = count;
    };
  }

  nowMs(): number {
    return this.#keys.nowMs();
  }

  storedDatabase(number: number): number {
    return this.#keys.storedDatabase(number);
  }

  addressOf(db: number, key: Buffer): Address {
    return this.#keys.addressOf(db, key);
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (!this.#observer.detectsMissing) {
      this.#keys.get(address, state, done);
      return;
    }
    const step = this.#begin();
    const access = newAccess(address, 'read');
    step.accesses.push(access);
    this.#keys.get(address, undefined, (_state, failure, object) => {
      if (failure === undefined)
        access.flags = HAS_FACTS | (this.#observer.stateOf(address, object, this.nowMs()) ? 0 : WAS_MISSING);
      this.#end(step);
      done(state, failure, object);
    });
  }

  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    if (!this.#observer.detectsMissing) this.#keys.getMany(addresses, done);
    else for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const ended = this.#observeWrites([this.#accessOfSet(address, written)]);
    this.#keys.put(address, context, written, undefined, (_state, failure, object) => {
      ended(failure, true);
      done(state, failure, object);
    });
  }

  putMany(rows: readonly ClientPut[], done: PutsDone): void {
    const ended = this.#observeWrites(rows.map(({ address, written }) => this.#accessOfSet(address, written)));
    this.#keys.putMany(rows, (failure) => {
      ended(failure, true);
      done(failure);
    });
  }

  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
    const ended = this.#observeWrites([this.#accessOfChange(address, change)]);
    this.#keys.modify(address, change, undefined, (_state, failure, applied, previous, object) => {
      ended(failure, applied);
      done(state, failure, applied, previous, object);
    });
  }

  elementsClock(address: Address): VersionVector {
    return this.#keys.elementsClock(address);
  }

  /** Always false while detecting missing keys, to force a read. */
  isOpen(address: Address): boolean {
    return !this.#observer.detectsMissing && this.#keys.isOpen(address);
  }

  openKey(address: Address, names?: readonly string[]): OpenKey | undefined {
    return this.#keys.openKey(address, names);
  }

  command(address: Address, request: CommandRequest, done: CommandDone, read?: LargeRead): void {
    const step = this.#begin();
    const leading = firstWords(request, LEADING_ARGS);
    const access = newAccess(
      address,
      'write',
      0,
      TRAILING_OPTIONS.test(leading[0]) ? firstWords(request, Infinity) : leading,
    );
    step.accesses.push(access);
    const requested = this.#observer.needsFields && leading[0] !== ALL_ELEMENTS ? REQUESTED.fields : REQUESTED.facts;
    // This function replaces a key of any type. It runs in a transaction, where reads are synchronous.
    const readsTypes = leading[0] === 'restore' && this.#observer.detectsMissing;
    if (readsTypes) this.#readState(address, (before) => Object.assign(access, { before }));
    const onDone: CommandDone = (failure, response) => {
      const { reply, facts = 0, fields = [] } = response === undefined ? {} : splitFacts(response, requested);
      access.flags = facts;
      access.fields = fields;
      this.#end(step);
      done(failure, reply);
    };
    this.#keys.command(address, withFacts(request, requested), onDone, read);
    if (readsTypes)
      access.after = { type: collectionTypeOf(Buffer.from(leading[4], 'latin1')), expiryMs: Number(leading[3]) };
  }

  /** A transaction is one step. A retry, here or at another node, discards the accesses recorded so far. */
  transact(
    wanted: readonly WantedKey[],
    run: TransactionBody,
    done: (failure: Failure | undefined) => void,
    mayNeedMore?: boolean,
    portable?: ForwardableProgram,
  ): void {
    const step = this.#begin();
    const before = step.accesses.length;
    this.#keys.transact(
      wanted,
      (within, end) => {
        step.accesses.length = before;
        run(new ObservedKeys(within, this.#observer, step), end);
      },
      (failure) => {
        if (failure !== undefined || portable?.hasRunElsewhere === true) step.accesses.length = before;
        this.#end(step);
        done(failure);
      },
      mayNeedMore,
      portable,
    );
  }

  #begin(): Step {
    return this.#outerStep ?? this.#observer.beginStep();
  }

  #end(step: Step): void {
    if (step !== this.#outerStep) step.end();
  }

  /** Writing a string that has already expired counts as deleting the key. */
  #accessOfSet(address: Address, expiry: Expiring, returnsPrevious = false): KeyAccess {
    const nowMs = this.nowMs();
    const expiryMs = expiryAt(expiry, nowMs);
    const isExpired = expiryMs !== 0 && expiryMs <= nowMs;
    const access = newAccess(address, isExpired ? 'delete' : 'write', expiryMs, [], returnsPrevious);
    access.after = { type: 'string', expiryMs };
    return access;
  }

  #readState(address: Address, done: (state: ObservedState | undefined) => void): void {
    this.#keys.get(address, undefined, (_state, failure, object) => {
      if (failure === undefined) done(this.#observer.stateOf(address, object, this.nowMs()));
    });
  }

  #accessOfChange(address: Address, change: Update): KeyAccess {
    const { kind } = change;
    if (kind === 'set') {
      return this.#accessOfSet(address, change.keepExpiry ? NO_EXPIRY : change, change.returnsPrevious);
    }
    if (kind === 'operate' && change.notifyAs !== undefined) {
      const { for: command, expiry, expiryMs } = change.notifyAs;
      return { ...this.#accessOfSet(address, { expiryMs, ttlMs: change.ttlMs }), args: [command, expiry] };
    }
    if (kind !== 'expire') return newAccess(address, kind === 'delete' ? 'delete' : 'write');
    const { expiryMs, ttlMs } = change;
    const isPast = ttlMs === undefined && expiryMs !== 0 && expiryMs <= this.nowMs();
    return newAccess(address, isPast ? 'delete' : 'expire', expiryMs);
  }

  /** Records writes that are about to start, checking for missing keys if required. Returns the completion callback. */
  #observeWrites(accesses: readonly KeyAccess[]): (failure: Failure | undefined, isChanged: boolean) => void {
    const step = this.#begin();
    const states = new Map<string, ObservedState | undefined>();
    for (const access of accesses) {
      step.accesses.push(access);
      // Whether these writes delete a key or change its expiry depends on its previous state.
      const needsState = (access.kind === 'delete' && access.after !== undefined) || access.args.length > 0;
      if (!this.#observer.detectsMissing && !needsState) continue;
      this.#readState(access.address, (state) => states.set(access.address.name, state));
    }
    return (failure, isChanged) => {
      for (const access of failure === undefined ? accesses : []) {
        const { name } = access.address;
        access.before = states.get(name);
        access.flags =
          HAS_FACTS | (isChanged ? CHANGED : 0) | (states.has(name) && access.before === undefined ? WAS_MISSING : 0);
        // A key may be repeated, as in `MSET a 1 a 2`.
        if (states.has(name)) states.set(name, access.kind === 'delete' ? undefined : access.after);
      }
      this.#end(step);
    };
  }
}

function newAccess(
  address: Address,
  kind: KeyAccess['kind'],
  expiryMs = 0,
  args: readonly string[] = [],
  returnsPrevious = false,
): KeyAccess {
  return { address, kind, args, expiryMs, returnsPrevious, flags: 0, fields: [], before: undefined, after: undefined };
}
