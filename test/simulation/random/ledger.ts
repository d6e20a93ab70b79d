/**
 * The ground truth for each key: every write for which a node minted a dot, and the writes that it was entitled to
 * supersede. Version vectors are under test, so the causal past of each write is recorded explicitly:
 *
 * - A put with a context supersedes the siblings that its client read, and their past.
 * - A put with an empty context supersedes nothing.
 * - A put without a context supersedes the siblings that the coordinator held.
 * - A read-modify-write supersedes whatever its clock covers, since its quorum read is not visible here.
 * - A delayed attempt that runs after its client got a reply supersedes nothing written after that reply.
 *
 * A row in a batch counts as written once a replica accepts the batch or the leader falls back to ordinary puts.
 * Returning a row of a rejected batch is therefore reported as an invented value.
 */

import { Batch } from '../../../cluster/executor/batch.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { StoreResult } from '../../../cluster/storage/cache/waiters.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { type Dot, hasSeen, isLive, type Sibling, type VersionedObject } from '../../../cluster/versioning/object.js';
import type { RowGroup } from '../../../cluster/versioning/row-group.js';
import { nameOfRow } from '../world/row-name.js';
import { watchBatches } from './batch-watch.js';
import { isCounterKey } from './counter-checker.js';

export type DotName = string;

const NO_DOTS: ReadonlySet<DotName> = new Set();

export function dotName({ actor, counter }: Dot): DotName {
  return `${actor}:${counter}`;
}

function rowName(row: Address | string, object: ObjectBytes): string {
  return `${typeof row === 'string' ? row : nameOfRow(row)} ${object.toString('latin1')}`;
}

/**
 * The intermediate object on which a batch based each write, per replica and then per key and dot. Needed because a
 * batch stores only its final object.
 */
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
  /** Global sequence number of the write. */
  readonly order: number;
  readonly sibling: Sibling;
  readonly host: string;
  /** True time, ms since 1970. */
  readonly atMs: number;
  /** The writes that this one superseded directly. Each has its own past. */
  readonly past: readonly DotName[];
}

/** A write requested by a client. */
export interface Intent {
  readonly id: number;
  readonly key: string;
  readonly kind: 'put' | 'set' | 'delete' | 'expire' | 'increment';
  /**
   * The siblings that the client had read. `all` lets the coordinator supply the context, and `none` is an empty
   * context.
   */
  readonly context: readonly DotName[] | 'all' | 'none';
}

export class Ledger {
  readonly #minted = new Map<string, Map<DotName, Minted>>();
  readonly #intents = new Map<number, Intent>();
  readonly #dotsOf = new Map<number, DotName[]>();
  /** The write sequence number at the time each request was sent, and at the time it was answered. */
  readonly #sentAt = new Map<number, number>();
  readonly #answeredAt = new Map<number, number>();
  /** For each key, the ids of requests that may write a tombstone. */
  readonly #deletes = new Map<string, number[]>();
  readonly #builtOn = new Map<string, ObjectBytes>();
  /**
   * Rows that leaders have sent in batches, keyed by `rowName`. The first call of the function records the row as
   * written.
   */
  readonly #sent = new Map<string, () => void>();
  #order = 0;
  /** For each key, the reaped writes and everything they superseded. */
  readonly #reaped = new Map<string, Set<DotName>>();
  /** Keys whose version vector was truncated, so superseded values may reappear as siblings (Dynamo §4.4). */
  readonly #truncated = new Set<string>();
  /**
   * For each key, writes that may be lost, such as those that a node dropped after failing to hand them off in time.
   */
  readonly #excused = new Map<string, Set<DotName>>();
  readonly #violation: (text: string) => void;

  constructor(violation: (text: string) => void) {
    this.#violation = violation;
  }

  /** Records a write before the client sends it. */
  intend(intent: Intent): void {
    this.#intents.set(intent.id, intent);
    this.#sentAt.set(intent.id, this.#order);
    if (intent.kind !== 'delete' && intent.kind !== 'expire') return;
    this.#deletes.set(intent.key, [...(this.#deletes.get(intent.key) ?? []), intent.id]);
  }

  /** Records that a request was answered. */
  answered(id: number): void {
    this.#answeredAt.set(id, this.#order);
  }

  /**
   * Instruments `node` to record the writes it mints, the tombstones it reaps for keys that it `owns`, and other
   * records that it drops after failing to hand them off for `graceMs`.
   */
  watch(host: string, node: ClusterNode, owns: (key: string) => boolean, graceMs: number, nowMs: () => number): void {
    const { clock, replica } = node;
    BUILT_ON.set(replica, this.#builtOn);
    /** The keys of the put in progress that repeat a leader's row, which may be a merge. They need no new dot. */
    let repeated: readonly string[] = [];
    watchBatches(replica, {
      sent: ({ address, base, object }) => {
        // A sender whose witnesses are silent offers the same rows to other nodes.
        if (this.#sent.has(rowName(address, object))) return;
        // A write that changes nothing may resend the row that it has read.
        if (base === object && this.#isRecorded(nameOfRow(address), object)) {
          this.#sent.set(rowName(address, object), () => undefined);
          return;
        }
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
          if (!final) return [];
          this.#sent.get(rowName(address, final))?.();
          const key = nameOfRow(address);
          return this.#isRecorded(key, final) ? key : [];
        });
      },
    });
    const drop = replica.drop.bind(replica);
    replica.drop = (address, fingerprint, waiter) => {
      const record = replica.peek(address);
      const dropped = drop(address, fingerprint, waiter);
      if (dropped && record) {
        if (owns(nameOfRow(address))) this.#reap(nameOfRow(address), record, clock.confirmed.nowMs(), nowMs());
        else if (nowMs() - this.#writtenMs(nameOfRow(address), record) > graceMs)
          this.#excuseRecord(nameOfRow(address), record);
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
    // The commit path of a key that has only one replica.
    const mergeInMemory = replica.mergeInMemory.bind(replica);
    replica.mergeInMemory = (rows, durability, waiter) => mintAll(rows, () => mergeInMemory(rows, durability, waiter));
    const replace = replica.replace.bind(replica);
    replica.replace = (address, current, actor, counter, written) => {
      // Copy first, because the new record may overwrite the current one in place.
      const before = current === null ? undefined : Buffer.from(current);
      const record = replace(address, current, actor, counter, written);
      this.#mint(host, nowMs(), nameOfRow(address), before, record);
      return record;
    };
  }

  /** Returns the dots minted for a client request. */
  dotsOf(intentId: number): readonly DotName[] {
    return this.#dotsOf.get(intentId) ?? [];
  }

  /**
   * Finds the dot of an answered deletion or expiry whose object was too large for the reply: the first write since
   * the request was sent that `matches`. Concurrent requests with the same effect are indistinguishable.
   */
  dotDuring(id: number, key: string, matches: (sibling: Sibling) => boolean): DotName | undefined {
    const sentAt = this.#sentAt.get(id) ?? this.#order;
    return this.mintedOf(key).find(({ order, sibling }) => order >= sentAt && matches(sibling))?.name;
  }

  /** Returns the dots minted for a key at or after `ms`. */
  mintedSince(key: string, ms: number): DotName[] {
    const minted = [...(this.#minted.get(key)?.values() ?? [])];
    return minted.filter(({ atMs }) => atMs >= ms).map(({ name }) => name);
  }

  /** Returns the reaped writes of a key and everything they superseded. */
  reapedOf(key: string): ReadonlySet<DotName> {
    return this.#reaped.get(key) ?? NO_DOTS;
  }

  /**
   * Returns the writes that may be missing: those of `reapedOf`, and those stuck on a non-primary for longer than the
   * tombstone grace period. The latter are dropped because the key may have been deleted since.
   */
  excusedOf(key: string): ReadonlySet<DotName> {
    const excused = this.#excused.get(key);
    return excused === undefined ? this.reapedOf(key) : new Set([...this.reapedOf(key), ...excused]);
  }

  /** Allows these writes to be missing. */
  excuse(key: string, names: ReadonlySet<DotName>): void {
    if (names.size > 0) this.#excused.set(key, new Set([...(this.#excused.get(key) ?? []), ...names]));
  }

  /** Whether the key's version vector was ever truncated, which lets superseded values reappear. */
  wasTruncated(key: string): boolean {
    return this.#truncated.has(key);
  }

  /** Returns all writes that `names` superseded, directly or transitively. */
  pastOf(key: string, names: readonly DotName[]): ReadonlySet<DotName> {
    return this.#closure(
      key,
      names.flatMap((name) => this.#minted.get(key)?.get(name)?.past ?? []),
    );
  }

  mintedOf(key: string): readonly Minted[] {
    return [...(this.#minted.get(key)?.values() ?? [])];
  }

  isMinted(key: string, name: DotName): boolean {
    return this.#minted.get(key)?.has(name) === true;
  }

  /** Returns the causal history of an object: its siblings and everything they superseded. */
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

  /** Explains why an observed sibling matches no recorded write. Returns undefined if it matches one. */
  inventionIn(key: string, sibling: Sibling): string | undefined {
    const minted = this.#minted.get(key)?.get(dotName(sibling.dot));
    if (minted === undefined) return `${dotName(sibling.dot)} was never minted`;
    return sameSibling(minted.sibling, sibling) ? undefined : `${dotName(sibling.dot)} is not what was written`;
  }

  #isRecorded(key: string, object: ObjectBytes): boolean {
    return decodeObject(object).siblings.every((each) => this.inventionIn(key, each) === undefined);
  }

  #mint(host: string, atMs: number, key: string, held: ObjectBytes | undefined, record: ObjectBytes): void {
    let before = held;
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
      before = earlier;
      break;
    }
    const fresh = after.siblings.filter(({ dot }) => !minted.has(dotName(dot)));
    if (fresh.length === 0) this.#violation(`${host} wrote ${key} without a dot of its own: a dot was minted twice`);
    const pasts = fresh.map((sibling) =>
      this.#pastBeforeReply(key, sibling, this.#pastOf(key, sibling, before, after)),
    );
    if (this.#isTruncated(key, before, after, pasts.flat())) this.#truncated.add(key);
    for (const [i, sibling] of fresh.entries()) {
      const name = dotName(sibling.dot);
      const copy = { ...sibling, value: Buffer.from(sibling.value) };
      minted.set(name, { name, order: this.#order++, sibling: copy, host, atMs, past: pasts[i] ?? [] });
      const id = intentIdIn(sibling.value);
      if (id !== undefined) this.#dotsOf.set(id, [...this.dotsOf(id), name]);
    }
  }

  /**
   * Restricts `past` to the writes that existed when the last request that could have produced `sibling` was answered.
   */
  #pastBeforeReply(key: string, sibling: Sibling, past: readonly DotName[]): readonly DotName[] {
    if (isCounterKey(key)) return past;
    const id = intentIdIn(sibling.value);
    const ids = sibling.tombstone
      ? (this.#deletes.get(key) ?? [])
      : [...(id === undefined ? [] : [id]), ...(this.#deletes.get(key) ?? [])];
    const answeredAt = Math.max(...ids.map((each) => this.#answeredAt.get(each) ?? Number.POSITIVE_INFINITY));
    return past.filter((name) => (this.#minted.get(key)?.get(name)?.order ?? 0) < answeredAt);
  }

  /** Returns the true time of the record's latest write. */
  #writtenMs(key: string, record: ObjectBytes): number {
    const minted = this.#minted.get(key);
    return Math.max(...decodeObject(record).siblings.map(({ dot }) => minted?.get(dotName(dot))?.atMs ?? 0));
  }

  #excuseRecord(key: string, record: ObjectBytes): void {
    const names = this.historyOf(key, decodeObject(record));
    this.#excused.set(key, new Set([...(this.#excused.get(key) ?? []), ...names]));
  }

  /** `nodeMs` is the time according to the node, and `nowMs` the true time. */
  #reap(key: string, record: ObjectBytes, nodeMs: number, nowMs: number): void {
    const object = decodeObject(record);
    // An owner must never drop a live value. Leave it unexcused, so that the lost-write check reports it.
    if (object.siblings.some((sibling) => isLive(sibling, nodeMs))) return;
    // When most clocks are wrong, a value can expire early here while other nodes still hold it. Excuse it, but do not
    // count it as reaped.
    if (object.siblings.some((sibling) => isLive(sibling, nowMs))) this.#excuseRecord(key, record);
    else this.#reaped.set(key, new Set([...this.reapedOf(key), ...this.historyOf(key, object)]));
  }

  /** Whether the version vector of `after` lacks entries that it should cover. */
  #isTruncated(
    key: string,
    before: ObjectBytes | undefined,
    after: VersionedObject,
    past: readonly DotName[],
  ): boolean {
    const actors = before === undefined ? [] : decodeObject(before).clock.keys();
    for (const actor of actors) if (!after.clock.has(actor)) return true;
    return past.some((name) => {
      const write = this.#minted.get(key)?.get(name);
      return write !== undefined && !hasSeen(after.clock, write.sibling.dot);
    });
  }

  #pastOf(key: string, sibling: Sibling, before: ObjectBytes | undefined, after: VersionedObject): readonly DotName[] {
    const held = before === undefined ? undefined : decodeObject(before);
    const intent = this.#intentOf(key, sibling);
    if (intent !== undefined && Array.isArray(intent.context)) return intent.context;
    if (intent?.context === 'none') return [];
    const kept = new Set(after.siblings.map(({ dot }) => dotName(dot)));
    if (intent?.kind === 'put') {
      return (held?.siblings ?? []).map(({ dot }) => dotName(dot)).filter((name) => !kept.has(name));
    }
    // Also check the previous clock, because a truncated one covers less than the coordinator had seen.
    const covered = [...(this.#minted.get(key)?.values() ?? [])].filter(
      ({ name, sibling: { dot } }) =>
        !kept.has(name) && (hasSeen(after.clock, dot) || (held !== undefined && hasSeen(held.clock, dot))),
    );
    return covered.map(({ name }) => name);
  }

  /**
   * Returns the request that produced a new sibling. Returns undefined for tombstones, counters, and values that only
   * got a new expiry.
   */
  #intentOf(key: string, { tombstone, value }: Sibling): Intent | undefined {
    if (isCounterKey(key)) return undefined;
    if (tombstone) {
      if (!this.#deletes.has(key)) this.#violation(`invention: ${key} was deleted without a client request`);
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

/** Returns the value that request `id` writes. The value contains the id. */
export function writtenValue(id: number, padding: number): Buffer {
  return Buffer.from(`w${id}.${'x'.repeat(padding)}`);
}

/** Extracts the request id from a value. */
function intentIdIn(value: Buffer): number | undefined {
  const match = /^w(\d+)\.x*$/.exec(value.toString('latin1'));
  return match === null ? undefined : Number(match[1]);
}

/** A value with an expiry also matches the tombstone that replaces it. */
function sameSibling(written: Sibling, observed: Sibling): boolean {
  if (written.expiryMs !== observed.expiryMs) return false;
  if (written.expiryMs !== 0 && observed.tombstone) return observed.value.length === 0;
  return written.tombstone === observed.tombstone && written.value.equals(observed.value);
}
