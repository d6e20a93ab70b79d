/**
 * The voter role: this node's promises, epoch configurations and prepared writes. Each is synced to disk before it is
 * acknowledged.
 */

import { decode, encode } from '../bytes/codecs.js';
import { type Address, type KeyCursor, parseAddressName } from '../ring/address.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { highestCounter } from '../versioning/encoded.js';
import type { StrictRows } from './disk.js';
import { counterIn, type EpochConfig, type PreparedWrite, type PrepareId, type StrictGroup } from './epoch-config.js';
import { COMMITTED_KEPT_US } from './limits.js';
import {
  type ByGroup,
  type GroupOutcome,
  type GroupRecord,
  type GroupStates,
  OUTCOME,
  type PrepareResponse,
  VERDICT,
} from './queries.js';
import type { StrictNode } from './strict-node.js';

export interface OpenPrepare {
  readonly prepare: PreparedWrite;
  /** Monotonic time at which the write was received or reloaded. */
  readonly sinceUs: number;
  /** Whether the rows have been merged into the local replica. */
  isApplied: boolean;
}

const NO_RECORD: GroupRecord = { promised: 0, config: undefined, open: [], committed: [] };
const GROUP_PREFIX = 'place ';
const PREPARE_PREFIX = 'vote ';

export class Voting {
  readonly #node: StrictNode;
  readonly #records = new Map<StrictGroup, GroupRecord>();
  /** The epochs that are installed, synced and not superseded. */
  readonly #epochs = new Map<StrictGroup, number>();
  readonly #prepares = new Map<PrepareId, OpenPrepare>();
  /** Number of prepared but unapplied rows for each key, by address name. */
  readonly #unapplied = new Map<string, number>();

  /** Throws `MalformedFields`. */
  constructor(node: StrictNode, rows: StrictRows) {
    const { rpc, dirIds, queries } = node;
    this.#node = node;
    for (const [name, bytes] of rows) {
      if (name.startsWith(PREPARE_PREFIX)) this.#open(decode(queries.kept.prepare, bytes));
      if (!name.startsWith(GROUP_PREFIX)) continue;
      const group = Number(name.slice(GROUP_PREFIX.length)) as StrictGroup;
      this.#records.set(group, decode(queries.kept.record, bytes));
      this.#activate(group);
    }
    // Discard the state of an outdated directory, whose prepared writes may have been resolved long ago.
    dirIds.onStale = () => {
      for (const id of [...this.#prepares.keys()]) this.remove(id);
      for (const group of this.#records.keys()) this.#updateRecord(group, NO_RECORD);
    };
    rpc.on(queries.promise, ({ epoch, groups }) => this.promise(epoch, groups));
    rpc.on(queries.install, (states) => this.install(states));
    rpc.on(queries.vote, ({ databases, prepare }) => this.prepare(databases, prepare));
    rpc.on(queries.close, ({ id, isCommitted, groups }) => this.close(id, isCommitted, groups));
  }

  configOf(group: StrictGroup): EpochConfig | undefined {
    return this.#records.get(group)?.config;
  }

  /** Returns the epoch in which this node accepts writes for the group, or 0 if none. */
  epochOf(group: StrictGroup): number {
    return this.#epochs.get(group) ?? 0;
  }

  /** Whether the local replica may be missing a committed write to the key. */
  mayLack({ name }: Address): boolean {
    return this.#unapplied.has(name);
  }

  /** The keys for which `mayLack` is true. */
  unappliedKeys(): KeyCursor[] {
    return Array.from(this.#unapplied.keys(), parseAddressName);
  }

  prepares(): Iterable<OpenPrepare> {
    return this.#prepares.values();
  }

  get(id: PrepareId): OpenPrepare | undefined {
    return this.#prepares.get(id);
  }

  /** Whether a prepared write is valid for the group: it was made in the installed epoch, or carried into it. */
  counts(group: StrictGroup, { id, epochs }: PreparedWrite): boolean {
    const { config, open } = this.#recordOf(group);
    return config !== undefined && (epochs.get(group) === config.epoch || open.includes(id));
  }

  async promise(epoch: number, requested: readonly StrictGroup[]): Promise<GroupStates | undefined> {
    const promised = requested.filter((group) => epoch > this.#recordOf(group).promised);
    const all = Array.from(this.#prepares.values(), ({ prepare }) => prepare);
    const groups = new Map(
      promised.map((group) => {
        this.#updateRecord(group, { promised: epoch });
        const open = all.flatMap((prepare) => (this.counts(group, prepare) ? prepare.id : []));
        return [group, { ...this.#recordOf(group), open }];
      }),
    );
    const prepares = all.filter((prepare) => promised.some((group) => this.counts(group, prepare)));
    return (await this.#node.disk.sync()) ? { groups, prepares } : undefined;
  }

  /** Installs new epochs. Their prepared writes replace all others of those groups. */
  async install({ groups, prepares }: GroupStates): Promise<StrictGroup[] | undefined> {
    const accepted: StrictGroup[] = [];
    for (const [group, state] of groups) {
      const { promised, config } = this.#recordOf(group);
      if (state.config === undefined || state.config.epoch < promised) continue;
      if (state.config.epoch !== config?.epoch) this.#updateRecord(group, { ...state, promised: state.config.epoch });
      accepted.push(group);
    }
    for (const prepare of prepares) this.#persist(prepare);
    for (const { prepare } of [...this.#prepares.values()]) this.#dropIfObsolete(prepare);
    if (!(await this.#node.disk.sync())) return undefined;
    for (const group of accepted) this.#activate(group);
    return accepted;
  }

  prepare(databases: number, prepare: PreparedWrite): PrepareResponse | Promise<PrepareResponse | undefined> {
    const { disk, replica } = this.#node;
    const refusal = { accepted: [], isSuperseded: false };
    if (databases !== this.#node.databases.storedStamp) return { ...refusal, verdict: VERDICT.otherDatabases };
    if (replica.health.isDiskShort && prepare.rows.some(({ object }) => isLiveRecord(object))) {
      return { ...refusal, verdict: VERDICT.diskFull };
    }
    const accepted: StrictGroup[] = [];
    let isSuperseded = false;
    for (const [group, epoch] of prepare.epochs) {
      if (this.takes(group, epoch)) accepted.push(group);
      else isSuperseded ||= this.#recordOf(group).promised > epoch;
    }
    const response = { verdict: VERDICT.ok, accepted, isSuperseded };
    if (accepted.length === 0 || prepare.rows.length === 0) return response;
    this.#persist(prepare);
    return disk.sync().then((isSynced) => (isSynced ? response : undefined));
  }

  /** Whether this node accepts a prepare request in this epoch. */
  takes(group: StrictGroup, epoch: number): boolean {
    return epoch === this.epochOf(group);
  }

  /** Records that a leader has resolved a prepared write. */
  close(id: PrepareId, isCommitted: boolean, groups: readonly StrictGroup[]): null {
    for (const group of groups) {
      const { open, committed } = this.#recordOf(group);
      const ids = isCommitted && !committed.includes(id) ? [...committed, id] : committed;
      this.#updateRecord(group, { open: open.filter((each) => each !== id), committed: ids });
    }
    const prepare = this.#prepares.get(id)?.prepare;
    if (prepare !== undefined) this.#dropIfObsolete(prepare);
    void this.#node.disk.syncLater();
    return null;
  }

  /** Removes a write that all its groups' leaders report as resolved, after this node missed the notification. */
  missedEnd(id: PrepareId, outcomes: ByGroup<GroupOutcome>): void {
    for (const [group, { outcome, config }] of outcomes) {
      this.#updateRecord(group, { promised: Math.max(config.epoch, this.#recordOf(group).promised) });
      this.close(id, outcome === OUTCOME.committed, [group]);
    }
    this.remove(id);
  }

  /** Records that the write's rows are in the local replica. */
  applied(id: PrepareId): void {
    const open = this.#prepares.get(id);
    if (open === undefined || open.isApplied) return;
    open.isApplied = true;
    this.#count(open.prepare, -1);
  }

  /** Does not wait for a sync, because it is harmless if the write reappears after a crash. */
  remove(id: PrepareId): void {
    this.applied(id);
    if (this.#prepares.delete(id)) this.#node.disk.put(PREPARE_PREFIX + id, undefined);
  }

  #recordOf(group: StrictGroup): GroupRecord {
    return this.#records.get(group) ?? NO_RECORD;
  }

  #updateRecord(group: StrictGroup, change: Partial<GroupRecord>): void {
    const { disk, hybridClock, queries } = this.#node;
    const changed = { ...this.#recordOf(group), ...change };
    const committed = changed.committed.filter((id) => hybridClock.last - counterIn(id) < COMMITTED_KEPT_US);
    const record = { ...changed, committed };
    this.#records.set(group, record);
    if (record.promised !== this.epochOf(group)) this.#epochs.delete(group);
    disk.put(GROUP_PREFIX + group, encode(queries.kept.record, record));
  }

  #activate(group: StrictGroup): void {
    const { promised, config } = this.#recordOf(group);
    this.#node.hybridClock.observe(promised);
    if (promised === config?.epoch) this.#epochs.set(group, promised);
  }

  #persist(prepare: PreparedWrite): void {
    if (this.#prepares.has(prepare.id)) return;
    this.#open(prepare);
    this.#node.disk.put(PREPARE_PREFIX + prepare.id, encode(this.#node.queries.kept.prepare, prepare));
  }

  #open(prepare: PreparedWrite): void {
    const { hybridClock, world } = this.#node;
    for (const { object } of prepare.rows) hybridClock.observe(highestCounter(object));
    this.#prepares.set(prepare.id, { prepare, sinceUs: world.clock.monotonicUs(), isApplied: false });
    this.#count(prepare, 1);
  }

  #dropIfObsolete(prepare: PreparedWrite): void {
    if (![...prepare.epochs.keys()].some((group) => this.counts(group, prepare))) this.remove(prepare.id);
  }

  #count({ rows }: PreparedWrite, change: 1 | -1): void {
    for (const { address } of rows) {
      const { name } = address.owner;
      const count = (this.#unapplied.get(name) ?? 0) + change;
      if (count === 0) this.#unapplied.delete(name);
      else this.#unapplied.set(name, count);
    }
  }
}
