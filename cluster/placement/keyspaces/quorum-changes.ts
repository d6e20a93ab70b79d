/**
 * Tracks the configurations whose writes this node's quorums may miss: its own earlier ones, and those of its peers.
 * See "Changed quorums" in `cluster/quorum/eligibility/README.md`.
 */
import { type KeyCursor, ownerKey } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { keyspacesIn, keyspaceText } from './keyspace-text.js';
import type { Keyspaces, Quorums } from './keyspaces.js';

/** The settings of some keys at this node, and other settings under which they may have been written. */
export interface QuorumChange {
  readonly own: Quorums;
  readonly other: Quorums;
}

/** A peer's configuration, and those that it has yet to be filled for, as texts. */
interface Report {
  readonly current: string;
  readonly unfilled: readonly string[];
}

const NONE: readonly never[] = [];

export class QuorumChanges {
  /** Grows whenever other writes may have begun or ended, which voids a fill in progress. */
  version = 0;
  readonly text: string;
  readonly #reports = new Map<NodeId, Report>();
  readonly #listeners: (() => void)[] = [];
  #unfilled: readonly string[];
  /** The configurations that this node or any peer has yet to be filled for. */
  #others: readonly Keyspaces<Quorums>[] = NONE;
  #signature = '';
  #hasFilled = false;

  /** `earlier` and `save` are those of `keyspace-record.ts`. */
  constructor(
    private readonly keyspaces: Keyspaces,
    earlier: readonly string[] = NONE,
    private readonly save: (texts: readonly string[]) => void = () => undefined,
  ) {
    this.text = keyspaceText(keyspaces.rows());
    this.#unfilled = earlier.filter((text) => this.#needsFill(text));
    this.#update();
  }

  /** Whether any node is known to need a fill. */
  get isActive(): boolean {
    return this.#others.length > 0;
  }

  /** The configurations under which writes may have been acknowledged that this node should have, but lacks. */
  get unfilled(): readonly string[] {
    return this.#unfilled;
  }

  /** Whether this node has all such writes. One that needed no fill, such as a new node, may not. */
  get isFilled(): boolean {
    return this.#hasFilled && this.#unfilled.length === 0;
  }

  /** Whether a peer still runs such a configuration, so that a fill would not last. */
  get hasOtherWriters(): boolean {
    return this.#reports.values().some(({ current }) => this.#unfilled.includes(current));
  }

  /** The prefixes whose keys have another N in any configuration that a node has yet to be filled for. */
  get prefixesWithOtherN(): readonly string[] {
    if (this.#others.length === 0) return NONE;
    const hasOtherN = (key: string): boolean => this.#ofKey(key).some(({ own, other }) => own.n !== other.n);
    return [...new Set(prefixesOf(this.keyspaces, ...this.#others))].filter(hasOtherN);
  }

  /** The listener is called when those configurations have changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** HOT PATH. Whether a quorum of the row's keyspace may miss an acknowledged write. */
  affect(row: KeyCursor): boolean {
    return this.#others.length > 0 && this.ofRow(row).length > 0;
  }

  /** HOT PATH. The changes that a read of the row must allow for. */
  ofRow(row: KeyCursor): readonly QuorumChange[] {
    return this.#others.length === 0 ? NONE : this.#ofKey(ownerKey(row));
  }

  /** Like `ofRow`, for all keys with this prefix. */
  under(prefix: string): readonly QuorumChange[] {
    if (this.#others.length === 0) return NONE;
    const inner = prefixesOf(this.keyspaces, ...this.#others).filter((start) => start.startsWith(prefix));
    return [...new Set([prefix, ...inner])].flatMap((key) => this.#ofKey(key));
  }

  /** The keyspaces that the peer now uses, as far as it has reported them. */
  keyspacesAt(id: NodeId): Keyspaces<Quorums> {
    const text = this.#reports.get(id)?.current ?? this.text;
    return (text === this.text ? undefined : keyspacesIn(text)) ?? this.keyspaces;
  }

  /** The other values of N that the peer now uses for keys with N = `n` here. */
  otherNsAt(id: NodeId, n: number): readonly number[] {
    const { keyspaces } = this;
    const other = this.keyspacesAt(id);
    if (other === keyspaces) return NONE;
    const keys = prefixesOf(keyspaces, other).filter((key) => keyspaces.of(key).n === n);
    return keys.map((key) => other.of(key).n).filter((otherN) => otherN !== n);
  }

  /** Call when a peer is known to run this configuration. */
  noteWriter(text: string): void {
    if (this.#unfilled.includes(text) || !this.#needsFill(text)) return;
    this.#setUnfilled([...this.#unfilled, text]);
  }

  noteReport(id: NodeId, report: Report): void {
    const before = this.#reports.get(id);
    this.#reports.set(id, report);
    if (before?.current !== report.current) this.version++;
    this.noteWriter(report.current);
    if (report.unfilled.length > 0 || before?.unfilled.length) this.#update();
  }

  /** Drops the reports of the other peers. They answer no reads, and report again on their next link. */
  retain(isReachable: (id: NodeId) => boolean): void {
    for (const id of this.#reports.keys()) if (!isReachable(id)) this.#reports.delete(id);
    this.#update();
  }

  markFilled(): void {
    this.#hasFilled = true;
    this.#setUnfilled(NONE);
  }

  #setUnfilled(texts: readonly string[]): void {
    this.#unfilled = texts;
    this.save([this.text, ...texts]);
    this.#update();
  }

  #update(): void {
    const reported = this.#reports.values().flatMap(({ unfilled }) => unfilled);
    const texts = [...new Set([...this.#unfilled, ...reported])].filter((text) => this.#needsFill(text)).sort();
    const signature = texts.join('\0');
    if (signature === this.#signature) return;
    this.#signature = signature;
    this.#others = texts.flatMap((text) => keyspacesIn(text) ?? []);
    this.version++;
    for (const listener of this.#listeners) listener();
  }

  #ofKey(key: string): QuorumChange[] {
    const own = this.keyspaces.of(key);
    return this.#others.map((other) => ({ own, other: other.of(key) })).filter(canMiss);
  }

  #needsFill(text: string): boolean {
    const other = text === this.text ? undefined : keyspacesIn(text);
    if (other === undefined) return false;
    const { keyspaces } = this;
    return prefixesOf(keyspaces, other).some((key) => isWeaker({ own: keyspaces.of(key), other: other.of(key) }));
  }
}

/** A key's settings change only at these prefixes. */
function prefixesOf(...all: readonly Keyspaces<Quorums>[]): string[] {
  return all.flatMap((keyspaces) => keyspaces.rows().map(({ prefix }) => prefix));
}

/** Whether a write under `other` may be on fewer of the primaries than `own` requires. Strict keys ignore R and W. */
function isWeaker({ own, other }: QuorumChange): boolean {
  if (own.n !== other.n) return true;
  return own.strict !== true && other.strict !== true && (other.w < own.w || (other.sloppy && !own.sloppy));
}

/** Whether a read under `own` can miss a write under `other`, although it would find one under `own`. */
function canMiss(change: QuorumChange): boolean {
  const { own, other } = change;
  if (own.n !== other.n) return true;
  return isWeaker(change) && own.r + own.w > own.n && (own.r + other.w <= own.n || (other.sloppy && !own.sloppy));
}
