/**
 * The lines of the keys that this node leads. Its own replica says when a key was written for which somebody waits. Then the
 * first in line is called, and the others one after the other while there may be something left.
 */
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { type Address, addressName, isElement, type KeyMark, ownerOf } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { CollectionType } from '../../versioning/collection.js';
import { KeySets } from './key-sets.js';
import { FORGET_MS, TELL_AGAIN_MS } from './limits.js';
import { type Line, type Outcome, type Waiter, WaitingLine } from './line.js';
import type { SetChanges, WaiterAtKey } from './message.js';
import { Readers } from './readers.js';

export interface LeadParts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Whether the key may have something, as far as this node knows. */
  readonly mayHold: (address: Address) => boolean;
  readonly decodeKeys: (keys: string) => readonly Address[];
  /** Lets somebody try to take something from the key. Never rejects. */
  readonly call: (waiter: Waiter, address: Address) => Promise<Outcome>;
  /** Is given what has to hear of each write of a key, during the call that writes. Undefined: nothing, as nobody waits. */
  readonly listen: (written: ((key: KeyMark) => void) | undefined) => void;
}

/** A key for which clients wait. */
export interface AwaitedKey {
  readonly address: Address;
  /** What the first of them has waited for. */
  readonly type: CollectionType;
  /** How many they are, at all nodes. */
  readonly waiting: number;
}

interface LinesByKind extends Omit<AwaitedKey, 'waiting'> {
  /** Who waits for a list gets nothing of a sorted set, and each group of a stream gets all that comes. */
  readonly byKind: Map<string, Line>;
}

export class LeadLines {
  readonly #keys = new Map<string, LinesByKind>();
  readonly #sets: KeySets;
  #sweep: Timer | undefined;

  constructor(private readonly parts: LeadParts) {
    this.#sets = new KeySets(this, parts.mayHold, parts.decodeKeys);
  }

  changeSets(node: NodeId, { left, entered }: SetChanges): void {
    if (entered.length > 0) this.#begin();
    for (const id of left) this.#sets.leave(node, id);
    for (const waiter of entered) this.#sets.enter(node, waiter, this.parts.clock.monotonicUs());
  }

  enter(node: NodeId, places: readonly WaiterAtKey[]): void {
    if (places.length > 0) this.#begin();
    const nowUs = this.parts.clock.monotonicUs();
    for (const place of places) {
      const { id, address, type } = place;
      const { name } = address;
      const lines = this.#keys.get(name) ?? { address, type, byKind: new Map<string, Line>() };
      this.#keys.set(name, lines);
      const kind = kindOf(place);
      const line = lines.byKind.get(kind) ?? newLine(place);
      lines.byKind.set(kind, line);
      line.enter({ node, id, heardUs: nowUs });
      // It may have come just before, or while this node did not hear of it.
      if (this.#mayCall(lines, line)) void this.#callNext(lines, line);
    }
  }

  leave(node: NodeId, places: readonly WaiterAtKey[]): void {
    for (const place of places) {
      const lines = this.#keys.get(place.address.name);
      lines?.byKind.get(kindOf(place))?.leave(node, place.id);
      if (lines !== undefined) this.#tidy(lines);
    }
  }

  awaited(): AwaitedKey[] {
    this.#sets.activateAll();
    return [...this.#keys.values()].map(({ address, type, byKind }) => {
      return { address, type, waiting: [...byKind.values()].reduce((sum, { size }) => sum + size, 0) };
    });
  }

  stop(): void {
    this.#keys.clear();
    this.#end();
  }

  #begin(): void {
    if (this.#sweep !== undefined) return;
    this.parts.listen((key) => this.#written(key));
    this.#sweep = this.parts.timers.every(TELL_AGAIN_MS, () => this.#tidyAll());
  }

  #written(key: KeyMark): void {
    const { db, key: owner } = isElement(key) ? ownerOf(key) : key;
    const name = addressName(db, owner);
    this.#sets.activate(name);
    const lines = this.#keys.get(name);
    for (const line of lines?.byKind.values() ?? []) {
      line.written();
      void this.#callNext(lines as LinesByKind, line);
    }
  }

  async #callNext(lines: LinesByKind, line: Line): Promise<void> {
    // The write that has brought something ends first.
    await undefined;
    for (let goesOn = true; goesOn && this.#mayCall(lines, line); ) {
      const waiter = line.call();
      if (waiter === undefined) break;
      // Others can read at the same time.
      if (line instanceof Readers) void this.#callNext(lines, line);
      goesOn = line.ended(waiter, await this.parts.call(waiter, lines.address));
    }
    this.#tidy(lines);
  }

  /** Whoever waits for a group hears also that it is no more. */
  #mayCall({ address }: LinesByKind, line: Line): boolean {
    return line.hearsOfEnd || this.parts.mayHold(address);
  }

  #tidy(lines: LinesByKind): void {
    const { address, byKind } = lines;
    for (const [kind, line] of byKind) if (line.size === 0) byKind.delete(kind);
    // The lines may have gone during a call, and others may have begun since.
    if (byKind.size > 0 || this.#keys.get(address.name) !== lines) return;
    this.#keys.delete(address.name);
    this.#endIfIdle();
  }

  #endIfIdle(): void {
    if (this.#keys.size === 0 && this.#sets.isEmpty) this.#end();
  }

  #end(): void {
    this.#sweep?.stop();
    this.#sweep = undefined;
    this.parts.listen(undefined);
  }

  #tidyAll(): void {
    const nowUs = this.parts.clock.monotonicUs();
    this.#sets.sweep(nowUs);
    this.#endIfIdle();
    const beforeUs = nowUs - FORGET_MS * 1000;
    for (const lines of this.#keys.values()) {
      for (const line of lines.byKind.values()) line.forget(beforeUs);
      this.#tidy(lines);
    }
  }
}

/** Those of one kind stand in one line. */
function kindOf({ type, group }: WaiterAtKey): string {
  return group === undefined ? type : `${type} ${group}`;
}

function newLine({ type, group }: WaiterAtKey): Line {
  return type === 'stream' && group === undefined ? new Readers() : new WaitingLine(group !== undefined);
}
