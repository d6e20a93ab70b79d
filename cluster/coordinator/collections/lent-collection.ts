import type { Failure } from '../../failure.js';
import type { CommandRequest, OpenKey, Side } from '../../ports/commands.js';
import { TOO_MANY_ACTORS } from '../../quorum/put-refusals.js';
import { encodeSuccessor } from '../../quorum/successor.js';
import { type Address, elementName, isElement } from '../../ring/address.js';
import { encodeSeen } from '../../version/collection.js';
import { dotAt, siblingsOffset, type Written } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import { type Dot, joinClocks } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import type { KeyMinting, LentKey } from '../leading/runs-turns.js';
import { HOLD_AGAIN_MS } from '../transaction/limits.js';
import type { ChangedKey } from '../transaction/taken.js';
import { NOT_SOON } from './agreed.js';
import type { RowsToRead } from './collection-rows.js';
import type { LargeCollections } from './large-collections.js';
import { HEAD_AGAIN_MS, NAMED_READS_MAX, NAMED_TIMES } from './limits.js';
import type { HeadHeld, OpenCollection } from './open-collections.js';

const SPOILED: Failure = { code: 'Overloaded', reason: 'a command was refused when it had begun' };

export class LentCollection implements LentKey {
  readonly #node: Coordination;
  readonly #large: LargeCollections;
  readonly #address: Address;
  readonly #held: HeadHeld;
  readonly #open: OpenCollection;
  readonly #rows: RowsToRead;
  readonly #minting: KeyMinting;
  readonly #undo: () => void;
  /** The names of the rows that count as written. Undefined: there are none yet. */
  #written: string[] | undefined;
  readonly #made = new Map<string, Dot>();
  #needed: Side | 'all' | undefined;
  /** The names of elements that commands have taken for absent, because their rows are not in memory. */
  readonly #guessed = new Set<string>();
  #readsMore = 0;
  /** Why more of it could not be read. */
  #unreadable: Failure | undefined;

  constructor(
    node: Coordination,
    large: LargeCollections,
    held: HeadHeld,
    open: OpenCollection,
    rows: RowsToRead,
    minting: KeyMinting,
  ) {
    this.#node = node;
    this.#large = large;
    this.#address = open.address;
    this.#rows = rows;
    this.#held = held;
    this.#open = open;
    this.#minting = minting;
    this.#undo = open.key.savepoint();
  }

  get key(): OpenKey {
    return this.#open.key;
  }

  get emptied(): Written {
    const { newest } = this.#held;
    const hidden = newest === undefined ? new Map() : decodeHead(newest.value).hidden;
    return { tombstone: true, expiryMs: 0, value: encodeSeen(joinClocks(hidden, this.#rows.clock())) };
  }

  needs(side: Side | 'all'): void {
    if (this.#open.opening?.unreadCount !== 0) this.#needed ??= side;
  }

  prepare(request: CommandRequest): boolean {
    return this.#open.opening?.goesByNames !== true || this.has(this.#node.openWith?.namesIn?.(request));
  }

  has(names: readonly string[] | undefined): boolean {
    const { opening } = this.#open;
    if (opening?.goesByNames !== true) {
      if (names === undefined || names.length > 0) this.needs('all');
      return true;
    }
    const guessed = this.#guessed;
    const areFew = names !== undefined && (names.length + guessed.size) * NAMED_TIMES < opening.unreadCount;
    if (!areFew || this.#readsMore >= NAMED_READS_MAX) {
      this.#needed = 'all';
      return true;
    }
    // What a command has written in place of a guess has to be undone first.
    for (const name of opening.takeNamed(names.filter((name) => !guessed.has(name)))) guessed.add(name);
    return !names.some((name) => guessed.has(name));
  }

  get isShort(): boolean {
    return this.#needed !== undefined;
  }

  async readMore(goesOn: () => void): Promise<Failure | undefined> {
    if ((this.#needed === undefined && this.#guessed.size === 0) || this.#unreadable !== undefined)
      return this.#unreadable;
    const working = this.#node.world.timers.every(HOLD_AGAIN_MS, goesOn);
    const failure = await this.#read(this.#needed);
    working.stop();
    this.#guessed.clear();
    if (failure === undefined) this.#needed = undefined;
    this.#unreadable = failure === 'changed' ? NOT_SOON : failure;
    return this.#unreadable;
  }

  /** `needed`: undefined for the elements that were guessed. */
  async #read(needed: Side | 'all' | undefined): Promise<Failure | 'changed' | undefined> {
    const open = this.#open;
    const often = ++this.#readsMore;
    if (needed === undefined) {
      const rows = Array.from(this.#guessed, (name) => this.#address.element(name));
      const failure = await this.#rows.load(rows);
      open.opening?.takeNamed(this.#guessed);
      return failure;
    }
    if (open.opening?.goesByNames === true) return this.#large.readRest(open);
    return needed === 'all'
      ? this.#large.readMore(open, 'front', Number.POSITIVE_INFINITY)
      : this.#large.readMore(open, needed, often);
  }

  async rows(hasHead: boolean): Promise<readonly ChangedKey[] | Failure> {
    const changes = this.key.changes();
    if (changes === null) return SPOILED;
    if (changes.size === 0) return [];
    const { clockEntriesMax } = this.#node;
    const { actor, mint } = this.#minting;
    const minting = { actor, mint, clockEntriesMax, isMember: this.#node.isMember.bind(this.#node) };
    const rows = this.#large.writer.rowsOf(this.#address, this.#open, changes);
    const { newest, nowMs, clock } = this.#held;
    if (!hasHead && newest !== undefined && nowMs - this.#open.headAtMs > HEAD_AGAIN_MS) {
      const { expiryMs, value } = newest;
      rows.push({
        address: this.#address,
        context: clock,
        written: [{ tombstone: false, kind: LARGE, expiryMs, value }],
      });
      this.#open.headAtMs = nowMs;
    }
    const addresses = rows.map(({ address }) => address);
    // They count as written from here on, also if this fails.
    this.#written = addresses.filter(isElement).map(elementName);
    const unknown = await this.#rows.load(addresses);
    if (unknown !== undefined) return unknown;
    const changed: ChangedKey[] = [];
    for (const { address, context, written } of rows) {
      const { record } = encodeSuccessor(this.#rows.peek(address) ?? null, context, written, minting);
      if (record === undefined) return TOO_MANY_ACTORS;
      changed.push({ address, object: record });
      if (isElement(address)) this.#made.set(elementName(address), dotAt(record, siblingsOffset(record)));
    }
    return changed;
  }

  giveBack(): void {
    if (this.#needed !== undefined || !this.#rows.areOwn) return;
    if (this.#written === undefined) this.#undo();
    this.#large.giveBack(this.#address, this.#open, this.#written ?? [], this.#made);
  }
}
