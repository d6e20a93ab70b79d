/**
 * What really happened to each key: every write that a node minted a dot for, and what that write was entitled to
 * supersede. The version vectors are what is under test, so they are not asked: a write's past is spelt out.
 *
 * - a put with a context: the siblings that its client was shown, and their past;
 * - a put with an empty context: nothing;
 * - a put without one: the siblings that the coordinator held when it minted;
 * - a read-modify-write: whatever its clock covers (it read a quorum that can't be seen from here);
 * - what runs after its client was answered (an attempt of it was late) supersedes nothing that came after the answer.
 *
 * A row of a batch counts as written once a replica accepts the batch, or its leader falls back to ordinary puts. So a node that shows a row of
 * a refused batch has invented it.
 */

import { Batch } from '../../cluster/executor/batch.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { Address } from '../../cluster/ring/address.js';
import type { StoreResult } from '../../cluster/storage/cache/waiters.js';
import { decodeObject, type ObjectBytes } from '../../cluster/versioning/codec.js';
import { type Dot, hasSeen, isLive, type Sibling, type VersionedObject } from '../../cluster/versioning/object.js';
import type { RowGroup } from '../../cluster/versioning/row-group.js';
import { watchBatches } from './batch-watch.js';
import { isCounted } from './counting.js';
import { nameOfRow } from './row-name.js';

export type DotName = string;

const NOTHING: ReadonlySet<DotName> = new Set();

export function dotName({ actor, counter }: Dot): DotName {
  return `${actor}:${counter}`;
}

function rowName(address: Address, object: ObjectBytes): string {
  return `${nameOfRow(address)} ${object.toString('latin1')}`;
}

/** By replica, then by key and dot: the object on which a batch built a write. A batch stores only the last of its objects. */
const BUILT_ON = new WeakMap<object, Map<string, ObjectBytes>>();

const { write: writeInBatch } = Batch.prototype;
Batch.prototype.write = function (slot, ...rest) {
  const before = slot.object;
  const failure = writeInBatch.call(this, slot, ...rest);
  const builtOn = BUILT_ON.get(this.deps.quorum.replica);
  if (builtOn === undefined || before === null || before === slot.key.object || slot.object === null) return failure;
  const { clock } = decodeObject(before);
  for (const { dot } of decodeObject(slot.object).siblings) {
    if (!hasSeen(clock, dot)) builtOn.set(`${nameOfRow(slot.address)} ${dotName(dot)}`, before);
  }
  return failure;
};

/** A write that some node minted a dot for. */
export interface Minted {
  readonly name: DotName;
  /** Rises with each write. */
  readonly order: number;
  readonly sibling: Sibling;
  readonly host: string;
  /** True time, ms since 1970. */
  readonly atMs: number;
  /** The writes that it superseded at once; those have a past of their own. */
  readonly past: readonly DotName[];
}

/** What a client asked for. */
export interface Intent {
  readonly id: number;
  readonly key: string;
  readonly kind: 'put' | 'set' | 'delete' | 'expire' | 'increment';
  /** The siblings that the client was shown; `all`: it left it to the coordinator; `none`: an empty context. */
  readonly context: readonly DotName[] | 'all' | 'none';
}

export class Ledger {
  readonly #minted = new Map<string, Map<DotName, Minted>>();
  readonly #intents = new Map<number, Intent>();
  readonly #dotsOf = new Map<number, DotName[]>();
  /** How many writes there were when a request was answered. */
  readonly #answeredAt = new Map<number, number>();
  /** By key: the requests for which a tombstone may be written. */
  readonly #deletes = new Map<string, number[]>();
  readonly #builtOn = new Map<string, ObjectBytes>();
  /** By `rowName`: the rows that leaders have sent in batches. The function mints one, the first time that it is called. */
  readonly #sent = new Map<string, () => void>();
  #order = 0;
  /** By key: what was reaped, and all that it had superseded. */
  readonly #reaped = new Map<string, Set<DotName>>();
  /** Keys of which a clock was cut: what was superseded may stand beside it again (Dynamo §4.4). */
  readonly #truncated = new Set<string>();
  /** By key: what left a node that could not hand it on in time. */
  readonly #forgotten = new Map<string, Set<DotName>>();
  readonly #violation: (text: string) => void;

  constructor(violation: (text: string) => void) {
    this.#violation = violation;
  }

  /** A client is about to ask for this. */
  intend(intent: Intent): void {
    this.#intents.set(intent.id, intent);
    if (intent.kind !== 'delete' && intent.kind !== 'expire') return;
    this.#deletes.set(intent.key, [...(this.#deletes.get(intent.key) ?? []), intent.id]);
  }

  /** A client was answered. */
  answered(id: number): void {
    this.#answeredAt.set(id, this.#order);
  }

  /**
   * Notes every write that `node` mints from now on, every tombstone that leaves a node which `owns` its key, and what
   * leaves another one that could not hand it on for `forgetsAfterMs`.
   */
  watch(
    host: string,
    node: ClusterNode,
    owns: (key: string) => boolean,
    forgetsAfterMs: number,
    nowMs: () => number,
  ): void {
    const { clock, replica } = node;
    BUILT_ON.set(replica, this.#builtOn);
    /** The keys of the put in progress that repeat a row of a batch. They need no new dot. */
    let repeated: readonly string[] = [];
    watchBatches(replica, {
      sent: ({ address, object }) => {
        const [atMs, held, record] = [nowMs(), replica.peek(address), Buffer.from(object)];
        const before = held ? Buffer.from(held) : undefined;
        this.#sent.set(rowName(address, record), () => {
          this.#sent.set(rowName(address, record), () => undefined);
          this.#mint(host, atMs, nameOfRow(address), before, record);
        });
      },
      accepted: ({ address, object }) => this.#sent.get(rowName(address, object))?.(),
      putting: (rows) => {
        repeated = rows.flatMap(({ address, final }) => {
          const mint = final && this.#sent.get(rowName(address, final));
          mint?.();
          return mint === undefined ? [] : nameOfRow(address);
        });
      },
    });
    const drop = replica.drop.bind(replica);
    replica.drop = (address, fingerprint, waiter) => {
      const record = replica.peek(address);
      const dropped = drop(address, fingerprint, waiter);
      if (dropped && record) {
        if (owns(nameOfRow(address))) this.#reap(nameOfRow(address), record, clock.confirmed.nowMs(), nowMs());
        else if (nowMs() - this.#writtenMs(nameOfRow(address), record) > forgetsAfterMs)
          this.#forget(nameOfRow(address), record);
      }
      return dropped;
    };
    const store = replica.store.bind(replica);
    replica.store = (address, record, durability, waiter) => {
      const key = nameOfRow(address);
      if (!repeated.includes(key)) this.#mint(host, nowMs(), key, replica.peek(address) ?? undefined, record);
      return store(address, record, durability, waiter);
    };
    const mintAll = (rows: RowGroup, write: () => StoreResult | undefined): StoreResult | undefined => {
      const before = rows.addresses.map((address) => Buffer.from(replica.peek(address) ?? []));
      const answer = write();
      if (answer === undefined) return answer;
      for (const [at, address] of rows.addresses.entries()) {
        const held = before[at];
        if (repeated.includes(nameOfRow(address)) || this.#sent.has(rowName(address, rows.objects[at]))) continue;
        this.#mint(host, nowMs(), nameOfRow(address), held?.length ? held : undefined, rows.objects[at] ?? Buffer.of());
      }
      return answer;
    };
    const writeTogether = replica.writeTogether.bind(replica);
    replica.writeTogether = (rows, merges, durability, waiter) => {
      const write = (): StoreResult | undefined => writeTogether(rows, merges, durability, waiter);
      return merges ? write() : mintAll(rows, write);
    };
    // The commit of a key's only replica.
    const mergeInMemory = replica.mergeInMemory.bind(replica);
    replica.mergeInMemory = (rows, durability, waiter) => mintAll(rows, () => mergeInMemory(rows, durability, waiter));
    const replace = replica.replace.bind(replica);
    replica.replace = (address, current, actor, counter, written) => {
      // The new record may take its place in memory.
      const before = current === null ? undefined : Buffer.from(current);
      const record = replace(address, current, actor, counter, written);
      this.#mint(host, nowMs(), nameOfRow(address), before, record);
      return record;
    };
  }

  /** The dots that were minted for what a client asked. */
  dotsOf(intentId: number): readonly DotName[] {
    return this.#dotsOf.get(intentId) ?? [];
  }

  /** What was minted for a key at `ms` or later. */
  mintedSince(key: string, ms: number): DotName[] {
    const minted = [...(this.#minted.get(key)?.values() ?? [])];
    return minted.filter(({ atMs }) => atMs >= ms).map(({ name }) => name);
  }

  /** What was reaped of a key, with all that it had superseded. */
  reapedOf(key: string): ReadonlySet<DotName> {
    return this.#reaped.get(key) ?? NOTHING;
  }

  /**
   * As `reapedOf`, and what a node that is none of the key's primaries was left with for longer than deletions are
   * remembered: nobody can tell whether the key was deleted meanwhile, so that copy goes.
   */
  excusedOf(key: string): ReadonlySet<DotName> {
    const forgotten = this.#forgotten.get(key);
    return forgotten === undefined ? this.reapedOf(key) : new Set([...this.reapedOf(key), ...forgotten]);
  }

  /** These writes of a key need not be found any more. */
  excuse(key: string, names: ReadonlySet<DotName>): void {
    if (names.size > 0) this.#forgotten.set(key, new Set([...(this.#forgotten.get(key) ?? []), ...names]));
  }

  /** Whether a clock of the key was cut, so that what was superseded may come back. */
  wasTruncated(key: string): boolean {
    return this.#truncated.has(key);
  }

  /** All writes that the writes `names` had superseded, at once or through others. */
  pastOf(key: string, names: readonly DotName[]): ReadonlySet<DotName> {
    return this.#closure(
      key,
      names.flatMap((name) => this.#minted.get(key)?.get(name)?.past ?? []),
    );
  }

  /** All writes of a key. */
  mintedOf(key: string): readonly Minted[] {
    return [...(this.#minted.get(key)?.values() ?? [])];
  }

  isMinted(key: string, name: DotName): boolean {
    return this.#minted.get(key)?.has(name) === true;
  }

  /** All writes that an object stands for: its siblings and what those superseded. */
  historyOf(key: string, object: VersionedObject | undefined): ReadonlySet<DotName> {
    return this.#closure(
      key,
      (object?.siblings ?? []).map(({ dot }) => dotName(dot)),
    );
  }

  #closure(key: string, names: readonly DotName[]): ReadonlySet<DotName> {
    const history = new Set<DotName>();
    const minted = this.#minted.get(key);
    const open = [...names];
    for (let name = open.pop(); name !== undefined; name = open.pop()) {
      if (history.has(name)) continue;
      history.add(name);
      open.push(...(minted?.get(name)?.past ?? []));
    }
    return history;
  }

  /** Why a sibling that somebody was shown was never written so; undefined if it was. */
  inventionIn(key: string, sibling: Sibling): string | undefined {
    const minted = this.#minted.get(key)?.get(dotName(sibling.dot));
    if (minted === undefined) return `${dotName(sibling.dot)} was never minted`;
    return sameSibling(minted.sibling, sibling) ? undefined : `${dotName(sibling.dot)} is not what was written`;
  }

  #mint(host: string, atMs: number, key: string, before: ObjectBytes | undefined, record: ObjectBytes): void {
    const after = decodeObject(record);
    let minted = this.#minted.get(key);
    if (minted === undefined) {
      minted = new Map();
      this.#minted.set(key, minted);
    }
    for (const { dot } of after.siblings) {
      const earlier = minted.has(dotName(dot)) ? undefined : this.#builtOn.get(`${key} ${dotName(dot)}`);
      if (earlier === undefined) continue;
      this.#mint(host, atMs, key, before, earlier);
      break;
    }
    const fresh = after.siblings.filter(({ dot }) => !minted.has(dotName(dot)));
    if (fresh.length === 0) this.#violation(`${host} wrote ${key} without a dot of its own: a dot was minted twice`);
    const pasts = fresh.map((sibling) => this.#inTime(key, sibling, this.#pastOf(key, sibling, before, after)));
    if (this.#isCut(key, before, after, pasts.flat())) this.#truncated.add(key);
    for (const [i, sibling] of fresh.entries()) {
      const name = dotName(sibling.dot);
      const copy = { ...sibling, value: Buffer.from(sibling.value) };
      minted.set(name, { name, order: this.#order++, sibling: copy, host, atMs, past: pasts[i] ?? [] });
      const id = intentIdIn(sibling.value);
      if (id !== undefined) this.#dotsOf.set(id, [...this.dotsOf(id), name]);
    }
  }

  /** Of `past`, what was there when the last request that `sibling` can come from was answered. */
  #inTime(key: string, sibling: Sibling, past: readonly DotName[]): readonly DotName[] {
    if (isCounted(key)) return past;
    const id = intentIdIn(sibling.value);
    const ids = sibling.tombstone
      ? (this.#deletes.get(key) ?? [])
      : [...(id === undefined ? [] : [id]), ...(this.#deletes.get(key) ?? [])];
    const answeredAt = Math.max(...ids.map((each) => this.#answeredAt.get(each) ?? Number.POSITIVE_INFINITY));
    return past.filter((name) => (this.#minted.get(key)?.get(name)?.order ?? 0) < answeredAt);
  }

  /** When the last write of the record was made, by true time. */
  #writtenMs(key: string, record: ObjectBytes): number {
    const minted = this.#minted.get(key);
    return Math.max(...decodeObject(record).siblings.map(({ dot }) => minted?.get(dotName(dot))?.atMs ?? 0));
  }

  #forget(key: string, record: ObjectBytes): void {
    const names = this.historyOf(key, decodeObject(record));
    this.#forgotten.set(key, new Set([...(this.#forgotten.get(key) ?? []), ...names]));
  }

  /** `shownMs`: the time that the node goes by. */
  #reap(key: string, record: ObjectBytes, shownMs: number, nowMs: number): void {
    const object = decodeObject(record);
    // What is live has no business to leave an owner: the check for lost writes finds it.
    if (object.siblings.some((sibling) => isLive(sibling, shownMs))) return;
    // While most clocks are wrong values expire too early. Until their time is over they may still be at other nodes.
    if (object.siblings.some((sibling) => isLive(sibling, nowMs))) this.#forget(key, record);
    else this.#reaped.set(key, new Set([...this.reapedOf(key), ...this.historyOf(key, object)]));
  }

  /** Whether the clock of `after` has lost what it must have seen. */
  #isCut(key: string, before: ObjectBytes | undefined, after: VersionedObject, past: readonly DotName[]): boolean {
    const actors = before === undefined ? [] : decodeObject(before).clock.keys();
    for (const actor of actors) if (!after.clock.has(actor)) return true;
    return past.some((name) => {
      const write = this.#minted.get(key)?.get(name);
      return write !== undefined && !hasSeen(after.clock, write.sibling.dot);
    });
  }

  #pastOf(key: string, sibling: Sibling, before: ObjectBytes | undefined, after: VersionedObject): readonly DotName[] {
    const held = before === undefined ? undefined : decodeObject(before);
    const intent = this.#intentBehind(key, sibling);
    if (intent !== undefined && Array.isArray(intent.context)) return intent.context;
    if (intent?.context === 'none') return [];
    const kept = new Set(after.siblings.map(({ dot }) => dotName(dot)));
    if (intent?.kind === 'put') {
      return (held?.siblings ?? []).map(({ dot }) => dotName(dot)).filter((name) => !kept.has(name));
    }
    // A clock that was cut says less than what the coordinator had seen.
    const covered = [...(this.#minted.get(key)?.values() ?? [])].filter(
      ({ name, sibling: { dot } }) =>
        !kept.has(name) && (hasSeen(after.clock, dot) || (held !== undefined && hasSeen(held.clock, dot))),
    );
    return covered.map(({ name }) => name);
  }

  /** The request that a new sibling answers; undefined for tombstones, what is checked as a sum, and values that got a new expiry. */
  #intentBehind(key: string, { tombstone, value }: Sibling): Intent | undefined {
    if (isCounted(key)) return undefined;
    if (tombstone) {
      if (!this.#deletes.has(key)) this.#violation(`invention: ${key} was deleted, and nobody had asked for it`);
      return undefined;
    }
    const id = intentIdIn(value);
    const intent = id === undefined ? undefined : this.#intents.get(id);
    if (id === undefined || intent === undefined || intent.key !== key) {
      this.#violation(
        `invention: ${key} was given a value that no client wrote: ${value.toString('latin1').slice(0, 40)}`,
      );
      return undefined;
    }
    return this.dotsOf(id).length === 0 ? intent : undefined;
  }
}

/** The value that the client of request `id` writes: it names the request. */
export function writtenValue(id: number, padding: number): Buffer {
  return Buffer.from(`w${id}.${'x'.repeat(padding)}`);
}

/** The request that a value names. */
function intentIdIn(value: Buffer): number | undefined {
  const match = /^w(\d+)\.x*$/.exec(value.toString('latin1'));
  return match === null ? undefined : Number(match[1]);
}

/** Of a value that has expired its tombstone may be there instead. */
function sameSibling(written: Sibling, shown: Sibling): boolean {
  if (written.expiryMs !== shown.expiryMs) return false;
  if (written.expiryMs !== 0 && shown.tombstone) return shown.value.length === 0;
  return written.tombstone === shown.tombstone && written.value.equals(shown.value);
}
