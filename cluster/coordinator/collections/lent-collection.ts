import type { Failure } from '../../failure.js';
import type { OpenKey, Side } from '../../ports/commands.js';
import { whenKnown } from '../../replica/when-known.js';
import { type Address, elementName, isElement } from '../../ring/address.js';
import { encodeSeen } from '../../version/collection.js';
import { dotAt, siblingsOffset, type Written } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import type { Dot } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { TOO_MANY_ACTORS } from '../copies/put-refusals.js';
import { encodeSuccessor } from '../copies/successor.js';
import type { KeyMinting, LentKey } from '../leading/runs-turns.js';
import { HOLD_AGAIN_MS } from '../transaction/limits.js';
import type { ChangedKey } from '../transaction/taken.js';
import { NOT_SOON } from './agreed.js';
import type { LargeCollections } from './large-collections.js';
import { HEAD_AGAIN_MS } from './limits.js';
import type { HeadHeld, OpenCollection } from './open-collections.js';

const SPOILED: Failure = { code: 'Overloaded', reason: 'a command was refused when it had begun' };

export class LentCollection implements LentKey {
  readonly #node: Coordination;
  readonly #large: LargeCollections;
  readonly #address: Address;
  readonly #held: HeadHeld;
  readonly #open: OpenCollection;
  readonly #minting: KeyMinting;
  readonly #undo: () => void;
  /** The names of the rows that count as written. Undefined: there are none yet. */
  #written: string[] | undefined;
  readonly #made = new Map<string, Dot>();
  #needed: Side | 'all' | undefined;
  #readsMore = 0;
  /** Why more of it could not be read. */
  #unreadable: Failure | undefined;

  constructor(
    node: Coordination,
    large: LargeCollections,
    address: Address,
    held: HeadHeld,
    open: OpenCollection,
    minting: KeyMinting,
  ) {
    this.#node = node;
    this.#large = large;
    this.#address = address;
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
    return { tombstone: true, expiryMs: 0, value: encodeSeen(this.#large.writer.seen(this.#address, hidden)) };
  }

  needs(side: Side | 'all'): void {
    if (this.#open.opening?.unreadCount !== 0) this.#needed ??= side;
  }

  get isShort(): boolean {
    return this.#needed !== undefined;
  }

  async readMore(goesOn: () => void): Promise<Failure | undefined> {
    const needed = this.#needed;
    if (needed === undefined || this.#unreadable !== undefined) return this.#unreadable;
    const working = this.#node.world.timers.every(HOLD_AGAIN_MS, goesOn);
    const failure = await (needed === 'all'
      ? this.#large.readMore(this.#open, 'front', Number.POSITIVE_INFINITY)
      : this.#large.readMore(this.#open, needed, ++this.#readsMore));
    working.stop();
    if (failure === undefined) this.#needed = undefined;
    this.#unreadable = failure === 'changed' ? NOT_SOON : failure;
    return this.#unreadable;
  }

  async rows(hasHead: boolean): Promise<readonly ChangedKey[] | Failure> {
    const changes = this.key.changes();
    if (changes === null) return SPOILED;
    if (changes.size === 0) return [];
    const { replica, clockEntriesMax } = this.#node;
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
    const unknown = await new Promise<Failure | undefined>((resolve) => whenKnown(replica, addresses, resolve));
    if (unknown !== undefined) return unknown;
    const changed: ChangedKey[] = [];
    for (const { address, context, written } of rows) {
      const { record } = encodeSuccessor(replica.peek(address) ?? null, context, written, minting);
      if (record === undefined) return TOO_MANY_ACTORS;
      changed.push({ address, object: record });
      if (isElement(address)) this.#made.set(elementName(address), dotAt(record, siblingsOffset(record)));
    }
    return changed;
  }

  giveBack(): void {
    if (this.#needed !== undefined) return;
    if (this.#written === undefined) this.#undo();
    this.#large.giveBack(this.#address, this.#open, this.#written ?? [], this.#made);
  }
}
