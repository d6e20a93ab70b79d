/**
 * Announces expired hash fields. Every replica notices them, and the key's leader announces those whose
 * expiry stands (`expiry-verdicts.ts`).
 *
 * A field of a large hash has a row, and is noticed when that row is replaced. The fields of a small hash expire
 * without any write, so their deadlines are remembered when the hash is written or loaded. A short TTL can have passed
 * by then.
 */

import { addTo } from '../../bytes/add-to.js';
import { ElementExpiries } from '../../collections/element-expiries.js';
import { hiddenBy } from '../../collections/element-rows.js';
import type { CollectionEnd, Expiry, ExpiryVerdicts } from '../../executor/expiry-verdicts.js';
import { wallSpanMs } from '../../ports/clock.js';
import type { Timer } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { confirmLeadership, isLeader } from '../../quorum/key-placement.js';
import { type Address, elementName, isElement } from '../../ring/address.js';
import type { Entry } from '../../storage/cache/entry.js';
import { LATE_EXPIRY_MS } from '../../storage/counts/limits.js';
import { siblingExpiryMs, siblingKind, siblingsIn } from '../../versioning/codec.js';
import { decodeCollection, typeRowOf } from '../../versioning/collection.js';
import { strippedDeadlineMs } from '../../versioning/deadlines.js';
import {
  hasKind,
  newestDot,
  siblingCount,
  siblingsOffset,
  storedValue,
  versionFingerprint,
} from '../../versioning/encoded.js';
import { foldedObject, visibleSibling } from '../../versioning/folded.js';
import { COLLECTION, LARGE } from '../../versioning/kinds.js';
import type { Dot } from '../../versioning/object.js';
import { isObsolete } from '../../versioning/staged-rows.js';
import { FIELD_POLL_MS, RECENT_FIELDS_MAX, WATCHED_FIELDS_MAX, WRITE_TIME_TOLERANCE_MS } from './limits.js';
import { RecentExpiries } from './recent-expiries.js';

/** `fields` are binary strings. `isEmptied` is true if they were the last ones. */
export type FieldListener = (address: Address, fields: readonly string[], isEmptied: boolean) => void;

interface Deadline {
  readonly name: string;
  readonly expiryMs: number;
}

interface SmallHash {
  readonly address: Address;
  /** The earliest first. Never empty. */
  readonly deadlines: Deadline[];
  /** Whether the hash has no other fields. */
  readonly isAll: boolean;
  /** The database's flush watermark when the hash was seen. */
  readonly flushedUpTo: number;
}

interface Expired {
  readonly address: Address;
  readonly fields: string[];
  /** Undefined for a large hash, whose rows are counted later. */
  isEmptied: boolean | undefined;
}

/** A due field of a small hash that this node has noticed while it could not act as the leader. */
interface Referral {
  readonly address: Address;
  readonly field: Deadline;
  readonly expiry: Expiry;
}

export class FieldNotifier {
  #listener: FieldListener | undefined;
  #timer: Timer | undefined;
  /** Keyed by address name, like `#checks` and `#expired`. */
  readonly #hashes = new Map<string, SmallHash>();
  #checks = new ElementExpiries();
  #expired = new Map<string, Expired>();
  /** The expired rows of large hashes. They are reported during a write, when the replica must not be read. */
  readonly #rows: { readonly row: Address; readonly expiryMs: number; readonly dot: Dot }[] = [];
  /** By address name, the due fields that await a verdict, unless a write has replaced their deadlines. */
  readonly #undecided = new Map<string, Set<Deadline>>();
  /** By address name. */
  readonly #referrals = new Map<string, Referral[]>();
  /** By address name, the last removal of a large hash, oldest first. Its rows are swept later. */
  readonly #removals = new Map<string, CollectionEnd>();
  #recent = new RecentExpiries(0);
  #watchedCount = 0;
  /** The hashes that were forgotten since `#checks` was built. It keeps their names until their deadlines. */
  #forgottenCount = 0;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly verdicts: ExpiryVerdicts,
  ) {
    verdicts.onRemoved = ({ name }, removal) => {
      const [oldest] = this.#removals.set(name, removal).keys();
      if (this.#removals.size > RECENT_FIELDS_MAX) this.#removals.delete(oldest);
    };
  }

  /** Sets or clears the listener. Without one, the notifier does no work. */
  setListener(listener: FieldListener | undefined): void {
    const { replica, world } = this.node;
    if (listener === undefined || this.#listener === undefined) this.#recent = new RecentExpiries(world.clock.nowMs());
    this.#listener = listener;
    replica.expiry.onFieldExpired = listener && this.#rowExpired;
    replica.expired.watchRecords(listener && this.#watch);
    this.#timer?.stop();
    this.#timer = listener && world.timers.every(FIELD_POLL_MS, () => this.announce());
    if (listener !== undefined) return;
    this.#hashes.clear();
    this.#removals.clear();
    this.#expired.clear();
    this.#rows.length = 0;
    this.#checks = new ElementExpiries();
    this.#watchedCount = 0;
  }

  readonly #rowExpired = (row: Address, expiryMs: number, dot: Dot): void => {
    // Another leader's write may be late here, and have renewed the field in time.
    const isForeign = this.verdicts.isDecidedElsewhere(row.owner);
    this.verdicts.decide(row.owner, {
      expiryMs,
      isStored: () => false,
      isSuperseded: () => isForeign,
      announce: () => this.#rows.push({ row, expiryMs, dot }),
      refer: () => undefined,
    });
  };

  readonly #watch = (entry: Entry, record: Buffer): void => {
    const removal = this.#removals.size > 0 && hasKind(record, LARGE) && this.#removals.get(entry.address.name);
    if (removal) removal.hidden ??= hiddenBy(record, this.node.world.clock.nowMs());
    const isCollection = hasKind(record, COLLECTION);
    if ((!isCollection && this.#hashes.size === 0) || isElement(entry)) return;
    const { address } = entry;
    const nowMs = this.node.world.clock.nowMs();
    const before = this.#hashes.get(address.name);
    if (before !== undefined) {
      // The write drops the fields that have expired since the last check.
      this.#takeDue(before, nowMs);
      this.#forget(before);
    }
    if (isCollection && this.#undecided.has(address.name)) this.#dropReplaced(address, record);
    const flushedUpTo = this.node.replica.flushedUpTo(address.db);
    // Siblings, and another node's write, may show fields that were replaced before their deadline.
    const mayBeLate = siblingCount(record) === 1 && this.node.identity.hasIssued(newestDot(record));
    const sinceMs = mayBeLate ? Math.min(this.#recent.sinceMs, nowMs) : nowMs;
    const hash = isCollection ? smallHash(address, record, nowMs, sinceMs, flushedUpTo, this.#recent) : undefined;
    if (hash === undefined || this.#watchedCount + hash.deadlines.length > WATCHED_FIELDS_MAX) return;
    this.#watchedCount += hash.deadlines.length;
    this.#hashes.set(address.name, hash);
    this.#checks.add([{ name: address.name, expiryMs: hash.deadlines[0].expiryMs }]);
  };

  /** Announces the fields that have expired by now. */
  announce(): void {
    const nowMs = this.node.world.clock.nowMs();
    if (this.#forgottenCount > this.#hashes.size) this.#rebuildChecks();
    for (const name of this.#checks.popDue(nowMs)) {
      const hash = this.#hashes.get(name);
      if (hash === undefined) continue;
      this.#takeDue(hash, nowMs);
      if (hash.deadlines.length === 0) this.#forget(hash);
      else this.#checks.add([{ name, expiryMs: hash.deadlines[0].expiryMs }]);
    }
    for (const referrals of this.#referrals.values()) void this.#decideAsLeader(referrals);
    this.#referrals.clear();
    for (const { row, expiryMs, dot } of this.#rows.splice(0)) {
      const [{ owner }, name] = [row, elementName(row)];
      // A field that expires while its hash becomes large is noticed in both forms.
      if (this.#recent.has(owner.name, name, expiryMs) || this.#endedBefore(owner, dot, expiryMs, nowMs)) continue;
      this.#expiredOf(owner).fields.push(name);
    }
    this.#recent.trim(nowMs - wallSpanMs(this.node.world.clock, LATE_EXPIRY_MS));
    const all = this.#expired;
    this.#expired = new Map();
    for (const { address, fields, isEmptied } of all.values()) {
      if (isLeader(this.node, address))
        this.#listener?.(address, fields, isEmptied !== false && this.#isGone(address, isEmptied === undefined));
    }
  }

  /** A new leader has the writes of the former one only once it is confirmed. */
  async #decideAsLeader(referrals: readonly Referral[]): Promise<void> {
    const [{ address }] = referrals;
    if (isLeader(this.node, address)) await confirmLeadership(this.node, address);
    const leads = isLeader(this.node, address);
    // If the wait has timed out, the fields are referred again.
    for (const { field, expiry } of referrals) {
      if (!leads || this.#listener === undefined) this.#endWait(address, field);
      else if (expiry.isStored()) this.verdicts.decide(address, expiry);
    }
  }

  /** Whether the large hash that had this row expired, or was deleted or replaced, before this time. */
  #endedBefore(owner: Address, dot: Dot, expiryMs: number, nowMs: number): boolean {
    const { hybridClock, replica } = this.node;
    const header = replica.peek(owner);
    if (!header) return false;
    const keyExpiryMs = siblingExpiryMs(header, siblingsOffset(header));
    if (keyExpiryMs !== 0 && keyExpiryMs <= expiryMs) return true;
    const removal = this.#removals.get(owner.name);
    if (removal !== undefined && (removal.hidden === undefined || isObsolete(removal.hidden, dot)))
      return removal.passedMs < expiryMs;
    const writtenMs = nowMs - hybridClock.wallAgeMs(newestDot(header).counter);
    return !hasKind(header, LARGE) && writtenMs + WRITE_TIME_TOLERANCE_MS < expiryMs;
  }

  #rebuildChecks(): void {
    this.#checks = new ElementExpiries();
    for (const [name, { deadlines }] of this.#hashes) this.#checks.add([{ name, expiryMs: deadlines[0].expiryMs }]);
    this.#forgottenCount = 0;
  }

  /** A deleted large hash keeps hidden rows until all its fields have been announced. */
  #isGone(owner: Address, isLarge: boolean): boolean {
    const { replica, world } = this.node;
    const { elements } = replica;
    const record = replica.peek(owner);
    const object = record ? foldedObject(record, world.clock.nowMs()) : undefined;
    const at = object === undefined ? -1 : visibleSibling(object, world.clock.nowMs(), true);
    // A client has created the key again, so a deletion event would follow the event of that write.
    if (object !== undefined && at >= 0 && !(isLarge && siblingKind(object, at) === LARGE)) return false;
    return !isLarge || (elements.knownSummary(owner)?.count === 0 && !elements.hasHidden(owner));
  }

  #takeDue({ address, deadlines, isAll, flushedUpTo }: SmallHash, nowMs: number): void {
    const due = deadlines.splice(0, deadlines.findLastIndex(({ expiryMs }) => expiryMs <= nowMs) + 1);
    this.#watchedCount -= due.length;
    if (due.length === 0 || flushedUpTo !== this.node.replica.flushedUpTo(address.db)) return;
    const isEmptied = isAll && deadlines.length === 0;
    const hasDeadline = this.#storedDeadlineTest(address);
    for (const field of due) {
      const { name, expiryMs } = field;
      const isStored = (): boolean => {
        if (hasDeadline(field) && this.#undecided.get(address.name)?.has(field) === true) return true;
        this.#endWait(address, field);
        // The field may have moved to a row, and is announced when that is swept.
        this.#recent.delete(address.name, name, expiryMs);
        return false;
      };
      const announce = (): void => {
        this.#endWait(address, field);
        const expired = this.#expiredOf(address);
        expired.fields.push(name);
        expired.isEmptied = isEmptied;
      };
      this.#recent.add(address.name, name, expiryMs);
      this.#undecided.set(address.name, (this.#undecided.get(address.name) ?? new Set<Deadline>()).add(field));
      const refer = (): void => addTo(this.#referrals, address.name, { address, field, expiry });
      const expiry: Expiry = { expiryMs, isStored, isSuperseded: () => !isStored(), announce, refer };
      this.verdicts.decide(address, expiry);
    }
  }

  /** Like `deadlineTestOf`, for whatever the replica has at each call. Each version is decoded once. */
  #storedDeadlineTest(address: Address): (field: Deadline) => boolean {
    let last: { readonly version: number; readonly test: (field: Deadline) => boolean } | undefined;
    return (field) => {
      const record = this.node.replica.peek(address);
      const version = record ? versionFingerprint(record) : 0;
      if (last?.version !== version) last = { version, test: deadlineTestOf(record) };
      return last.test(field);
    };
  }

  /** The record may expire before it is stored, and its tombstone would not show which fields it has renewed. */
  #dropReplaced(address: Address, record: Buffer): void {
    const hasDeadline = deadlineTestOf(record);
    for (const field of this.#undecided.get(address.name) ?? []) if (!hasDeadline(field)) this.#endWait(address, field);
  }

  #endWait({ name }: Address, field: Deadline): void {
    const fields = this.#undecided.get(name);
    fields?.delete(field);
    if (fields?.size === 0) this.#undecided.delete(name);
  }

  #forget({ address, deadlines }: SmallHash): void {
    this.#watchedCount -= deadlines.length;
    this.#hashes.delete(address.name);
    this.#forgottenCount++;
  }

  #expiredOf(address: Address): Expired {
    const expired = this.#expired.get(address.name) ?? { address, fields: [], isEmptied: undefined };
    this.#expired.set(address.name, expired);
    return expired;
  }
}

/** Returns a test of whether the record has a field with its deadline, or has expired with it. */
function deadlineTestOf(record: Buffer | null | undefined): (field: Deadline) => boolean {
  if (!record) return () => true;
  const strippedMs = strippedDeadlineMs(record);
  const fields = siblingsIn(record).flatMap(({ kind, value }) =>
    kind === COLLECTION ? decodeCollection(value).elements : [],
  );
  const deadlines = new Map(fields.map(({ name, expiryMs }) => [name, expiryMs]));
  return ({ name, expiryMs }) => expiryMs <= strippedMs || deadlines.get(name) === expiryMs;
}

/** Returns undefined unless the record holds a small hash with unannounced fields that expire before the key. */
function smallHash(
  address: Address,
  record: Buffer,
  nowMs: number,
  sinceMs: number,
  flushedUpTo: number,
  recent: RecentExpiries,
): SmallHash | undefined {
  const object = foldedObject(record, nowMs);
  const at = visibleSibling(object, sinceMs, true);
  if (at < 0 || siblingKind(object, at) !== COLLECTION) return undefined;
  const value = storedValue(object, at);
  if (!typeRowOf(value).hasElementTtls) return undefined;
  const { elements, keyExpiryMs = siblingExpiryMs(object, at) } = decodeCollection(value);
  const isPending = ({ name, expiryMs }: Deadline): boolean =>
    expiryMs === 0 || expiryMs > nowMs || (expiryMs > sinceMs && !recent.has(address.name, name, expiryMs));
  const live = elements.filter((element) => isPending(element) && element.dot.counter > flushedUpTo);
  const deadlines = live
    .filter(({ expiryMs }) => expiryMs !== 0 && (keyExpiryMs === 0 || expiryMs < keyExpiryMs))
    .map(({ name, expiryMs }) => ({ name, expiryMs }))
    .sort((a, b) => a.expiryMs - b.expiryMs);
  return deadlines.length === 0
    ? undefined
    : { address, deadlines, flushedUpTo, isAll: deadlines.length === live.length };
}
