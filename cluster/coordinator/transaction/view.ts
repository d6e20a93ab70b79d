/**
 * The keys of a transaction, as their leads hold them. Commands read and change them here, one after the other, and
 * nobody else sees any of it before the transaction ends.
 *
 * Each write gets a dot of the key's lead, above all that the lead has minted for the key. The lead mints no other one
 * there while the transaction has the key. So the objects are final: whoever merges them, and how often, gets the same.
 */

import type { Failure } from '../../failure.js';
import { isReachable } from '../../placement/target.js';
import { type CommandRequest, NotRead, type OpenKey } from '../../ports/commands.js';
import type { ReadDone } from '../../quorum/get.js';
import { Address } from '../../ring/address.js';
import { readActor } from '../../version/actor.js';
import { newestKind, type Written } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import type { VersionVector } from '../../version/object.js';
import type { KeysExpected } from '../../wire/messages.js';
import { applyChange, type Change, heldIn } from '../changes/change.js';
import { type CommandDone, commandChange, decodeAnswers, keyHeld } from '../changes/command.js';
import type { Applying } from '../changes/held.js';
import { incrementQuickly } from '../changes/increment.js';
import type { Coordination } from '../coordination.js';
import type { ClientPut, Keys, ModifyDone, PutsDone, RunWithin, WriteDone } from '../keys.js';
import type { LentKey } from '../leading/runs-turns.js';
import type { WantedKey } from './taken.js';
import type { ViewedKey, ViewedKeys } from './viewed-keys.js';
import { writeKey, writeOpened } from './write-key.js';

/** Nobody sees this: the transaction runs again, with the key. */
const NOT_TAKEN: Failure = { code: 'Refused', reason: 'the transaction has not taken this key' };

export class View implements Keys {
  readonly #node: Coordination;
  readonly #session: Keys;
  readonly #keys: ViewedKeys;
  readonly #nowMs: number;
  readonly missing: Address[] = [];
  #missingNames: Set<string> | undefined;
  isStuck = false;
  readonly #isAlone: boolean;
  /** Whether the operation has to run again, alone. */
  isToBeAlone = false;

  /** `session`: that of the client. `isAlone`: no other operation waits for this one. */
  constructor(node: Coordination, session: Keys, keys: ViewedKeys, isAlone: boolean) {
    this.#isAlone = isAlone;
    this.#node = node;
    this.#session = session;
    this.#keys = keys;
    this.#nowMs = node.world.clock.nowMs();
  }

  givesUp(): void {
    this.isStuck = true;
  }

  runsAlone(): boolean {
    this.isToBeAlone = !this.#isAlone;
    this.#keys.goesOn();
    return this.#isAlone;
  }

  savepoint(): () => void {
    return this.#keys.savepoint();
  }

  get ahead(): KeysExpected {
    return this.#session.ahead;
  }

  storedDatabase(number: number): number {
    return this.#session.storedDatabase(number);
  }

  addressOf(db: number, key: Buffer): Address {
    return Address.ofUsual(db, key, this.#node.routes.partitionCount);
  }

  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    const viewed = this.#written(address);
    if ('code' in viewed) done(state, viewed, undefined);
    else done(state, undefined, viewed.object ?? undefined);
  }

  getTogether(addresses: readonly Address[], done: ReadDone<number>): void {
    for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const viewed = this.#written(address);
    const failure = 'code' in viewed ? viewed : this.#write(viewed, context, [written]);
    done(state, failure, 'code' in viewed || failure !== undefined ? undefined : (viewed.object ?? undefined));
  }

  putTogether(rows: readonly ClientPut[], done: PutsDone): void {
    let failed: Failure | undefined;
    for (const { address, context, written } of rows) {
      this.put(address, context, written, undefined, (_state, failure) => {
        failed ??= failure;
      });
    }
    done(failed);
  }

  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    const viewed = this.#written(address);
    if ('code' in viewed) {
      done(state, viewed, false, undefined, undefined);
      return;
    }
    const quick =
      change.kind === 'increment'
        ? incrementQuickly(viewed.object, change, viewed.taken.actor, this.#nowMs)
        : undefined;
    const outcome = quick ?? applyChange(viewed.object, change, this.#applying(viewed));
    const { applied, previous, refusal, written, context } = outcome;
    const failure: Failure | undefined =
      refusal !== undefined
        ? { code: 'NotApplicable', reason: refusal }
        : written && this.#write(viewed, context, written);
    if (failure !== undefined) done(state, failure, false, undefined, undefined);
    else done(state, undefined, applied, previous, viewed.object ?? undefined);
  }

  #applying({ taken: { address, actor, absentEpoch } }: ViewedKey): Applying {
    const { keyspaces, routes } = this.#node;
    const { n, reconcile } = keyspaces.ofRow(address);
    return {
      nowMs: this.#nowMs,
      newestDecides: reconcile === 'newest',
      actor: readActor(actor, 0),
      absentEpoch,
      mint: this.#keys.mint,
      // The key was taken from its lead.
      place: Math.max(0, routes.placement(address.partition, n).targets.findIndex(isReachable)),
      openWith: this.#node.openWith,
      elementsSeen: () => this.elementsSeen(address),
    };
  }

  elementsSeen(address: Address): VersionVector {
    return this.#keys.get(address)?.taken.atLead?.clock ?? this.#session.elementsSeen(address);
  }

  isOpen(address: Address): boolean {
    const viewed = this.#viewed(address);
    return viewed !== undefined && (viewed.lent !== undefined || this.#opened(viewed)?.isMissing === false);
  }

  openKey(address: Address, isToChange: boolean, names?: readonly string[]): OpenKey | undefined {
    const viewed = this.#viewed(address);
    if (viewed?.lent?.has(names) === false) this.#miss(address);
    if (this.#lacksElements(viewed)) return undefined;
    const key = viewed?.lent?.key ?? viewed?.opened ?? (isToChange ? viewed && this.#opened(viewed) : undefined);
    if (isToChange && key !== undefined) this.#keys.changes(key.savepoint());
    return key;
  }

  command(address: Address, request: CommandRequest, done: CommandDone): void {
    const viewed = this.#viewed(address);
    if (viewed?.lent?.prepare(request) === false) this.#miss(address);
    if (this.#lacksElements(viewed)) {
      done(NOT_TAKEN, undefined);
      return;
    }
    if (viewed?.lent !== undefined) {
      this.#run(viewed, viewed.lent, request, done);
      return;
    }
    const opened = viewed && this.#opened(viewed);
    if (opened !== undefined) {
      this.#keys.changes(opened.savepoint());
      const answer = opened.runOnSame(request);
      if (answer !== undefined) {
        done(undefined, answer);
        return;
      }
    }
    this.modify(address, commandChange([request]), undefined, (_state, failure, _applied, encoded) =>
      done(failure, encoded && decodeAnswers(encoded).answers[0]),
    );
  }

  /** The keys are taken already. */
  transact(_wanted: readonly WantedKey[], run: RunWithin, done: (failure: Failure | undefined) => void): void {
    run(this, () => done(undefined));
  }

  /** Whether it is a large collection that was left closed, or of which too little was read. The transaction then runs again, with more. */
  #lacksElements(viewed: ViewedKey | undefined): boolean {
    if (viewed === undefined || (viewed.lendLater === undefined && viewed.lent?.isShort !== true)) return false;
    this.#miss(viewed.taken.address);
    this.isStuck = true;
    return true;
  }

  #miss(address: Address): void {
    this.#missingNames ??= new Set();
    if (this.#missingNames.has(address.name)) return;
    this.#missingNames.add(address.name);
    this.missing.push(address);
  }

  /** Runs a command on a large collection. */
  #run(viewed: ViewedKey, lent: LentKey, request: CommandRequest, done: CommandDone): void {
    const { key } = lent;
    const undo = key.savepoint();
    this.#keys.changes(undo);
    let answer: Buffer;
    try {
      answer = key.run(request);
    } catch (thrown) {
      if (!(thrown instanceof NotRead)) throw thrown;
      lent.needs(thrown.side);
      this.#lacksElements(viewed);
      done(NOT_TAKEN, undefined);
      return;
    }
    const written = key.written() ?? (key.isMissing ? lent.emptied : undefined);
    if (written === undefined) {
      done(undefined, answer);
      return;
    }
    // It takes the place of the whole collection.
    undo();
    const failure = this.#write(viewed, undefined, [written]);
    done(failure, failure === undefined ? answer : undefined);
  }

  /** The collection under a key, if it has one row. It stays open, so that it is read and written once for all commands of the transaction. */
  #opened(viewed: ViewedKey): OpenKey | undefined {
    const { object, opened } = viewed;
    const { openWith } = this.#node;
    if (opened !== undefined) return opened;
    if (object === null || openWith === undefined || newestKind(object) !== COLLECTION) return undefined;
    const applying = this.#applying(viewed);
    const held = heldIn(object, applying);
    if (held.live[0]?.kind === COLLECTION) viewed.opened = openWith(keyHeld(held, applying));
    return viewed.opened;
  }

  /** A key whose `object` has all that was written. */
  #written(address: Address): ViewedKey | Failure {
    const viewed = this.#viewed(address);
    return viewed === undefined ? NOT_TAKEN : (writeOpened(this.#node, this.#keys, viewed) ?? viewed);
  }

  #viewed(address: Address): ViewedKey | undefined {
    const taken = this.#keys.get(address);
    if (taken !== undefined) return taken;
    this.#miss(address);
    const assumed = this.#keys.assume(address);
    if (assumed === undefined) this.isStuck = true;
    return assumed;
  }

  #write(viewed: ViewedKey, context: VersionVector | undefined, written: readonly Written[]): Failure | undefined {
    return writeKey(this.#node, this.#keys, viewed, context, written);
  }
}
