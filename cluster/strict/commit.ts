/**
 * Commits a transaction on strict keys. Runs on its coordinator, the node that the client is connected to.
 *
 * ```
 *   prepare ──> voters of all its groups    once a majority of each group has synced it, the client gets its reply
 *   apply   ──> voters and leaders          replicas merge the rows, and leaders unlock the keys
 *   end     ──> voters                      once majorities have synced the rows, the prepared write is deleted
 * ```
 *
 * The prepare phase uses the query named "vote".
 */

import { addTo } from '../bytes/add-to.js';
import { tryDecode } from '../bytes/byte-fields.js';
import { decode } from '../bytes/codecs.js';
import { LEADER_GONE } from '../executor/locked-key.js';
import type { Slot } from '../executor/slot.js';
import type { StrictTransaction } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import { machineIn } from '../placement/machines.js';
import type { Target } from '../placement/target.js';
import { majoritiesSpan } from '../placement/zones.js';
import type { RowsToWrite } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { normalizedValue } from '../updates/strict-value.js';
import { TOMBSTONE } from '../updates/update-kind.js';
import type { Written } from '../versioning/codec.js';
import { siblingsIn } from '../versioning/codec.js';
import { foldSiblings } from '../versioning/folded.js';
import { joinClocks, type VersionVector } from '../versioning/object.js';
import { applyRows } from './apply-rows.js';
import {
  Agreements,
  type EpochConfig,
  idsOf,
  mayBeMajority,
  type PreparedWrite,
  type PrepareId,
  type StrictGroup,
  type Voter,
} from './epoch-config.js';
import { END_LATER_MS, OUTCOME_WAIT_MS_MAX, PREPARE_BYTES_MAX, RETRY_MS } from './limits.js';
import { queryOutcome } from './outcome.js';
import { OUTCOME, type PrepareResponse, VERDICT } from './queries.js';
import type { Reply } from './rpc.js';
import { groupOf, noMajority, placementOf, type StrictNode } from './strict-node.js';

const TOO_LARGE: Failure = {
  code: 'Refused',
  reason: `a transaction on strict keys may write at most ${PREPARE_BYTES_MAX} bytes`,
};
const TOO_FEW_ZONES: Failure = {
  code: 'Refused',
  reason: 'a majority of the replicas of a strict key is in fewer zones than write-zones requires',
};
const DISKS_FULL: Failure = {
  code: 'StoreFailed',
  reason: 'ENOSPC: the disks of the voters are nearly full, and only deletions are accepted',
  wroteNothing: true,
};
const OUTCOME_UNKNOWN: Failure = {
  code: 'OutcomeUnknown',
  reason: 'a majority of voters became unreachable during the vote',
};

/** The combined responses to a prepare request. */
interface PrepareResult {
  readonly isDecided: boolean;
  /** Whether any voter may have stored the prepared write. */
  readonly mayBePrepared: boolean;
  readonly verdicts: ReadonlySet<number>;
}

/** Batches the `end` notifications that let voters delete finished prepared writes. */
export class EndNotifier {
  readonly #ids = new Map<NodeId, PrepareId[]>();

  constructor(private readonly node: StrictNode) {}

  add(id: PrepareId, voters: Iterable<NodeId>): void {
    if (this.#ids.size === 0) void this.node.pause.sleep(END_LATER_MS).then(() => this.#send());
    for (const voter of voters) addTo(this.#ids, voter, id);
  }

  #send(): void {
    const { rpc, queries } = this.node;
    for (const [voter, ids] of this.#ids) void rpc.call(voter, queries.end, ids);
    this.#ids.clear();
  }
}

export class StrictCommit implements StrictTransaction {
  readonly #configs = new Map<StrictGroup, EpochConfig>();
  readonly #leaders = new Map<StrictGroup, NodeId>();
  readonly #databases: number;

  /** `id` is the transaction id. `learned` receives each epoch configuration that a leader sends with its locks. */
  constructor(
    private readonly node: StrictNode,
    private readonly id: number,
    private readonly unlock: (leader: Target, isUnsure: boolean) => void,
    private readonly ended: EndNotifier,
    private readonly learned: (group: StrictGroup, config: EpochConfig) => void,
  ) {
    this.#databases = node.databases.stamp;
  }

  addGrant({ id }: Target, bytes: Buffer | undefined): boolean {
    const granted = bytes && tryDecode(() => decode(this.node.queries.given, bytes));
    if (granted?.databases !== this.#databases) return false;
    for (const [group, config] of granted.config) {
      if ((this.#configs.get(group)?.epoch ?? config.epoch) !== config.epoch) return false;
      this.#configs.set(group, config);
      this.#leaders.set(group, id);
      this.learned(group, config);
    }
    return true;
  }

  normalizingWrite(slot: Slot): Written | undefined {
    const { counters, world } = this.node;
    const nowMs = world.clock.nowMs();
    const { object, key } = slot;
    if (object === null || slot.oneRow?.isChanged === true) return undefined;
    // All fields of a many-row hash have expired.
    const isEmptied = object === key.object && key.summary?.count === 0 && slot.manyRows?.isMissing !== false;
    const written = isEmptied ? TOMBSTONE : normalizedValue(object, nowMs);
    if (written === undefined) return undefined;
    const values = object === key.object ? foldSiblings(siblingsIn(object), nowMs).length : 1;
    if (values > 1) {
      counters.strict_siblings_settled++;
      world.log.warn({ key: key.address.key, values }, 'a strict key had siblings: the newest stays');
    }
    return written;
  }

  stagedRows(owner: Address): RowsToWrite {
    const put: RowsToWrite['put'] = async (made) => {
      const rows = made.flatMap(({ address, final: object }) => (object === undefined ? [] : { address, object }));
      const isSafe = await applyRows(this.node, this.#configs, { prepare: '', transaction: 0, rows });
      return isSafe ? undefined : noMajority(groupOf(this.node, owner));
    };
    return { put, seen: () => this.#seen(owner) };
  }

  async commit(leaders: readonly Target[], rows: readonly FinalRow[]): Promise<Failure | undefined> {
    const { hybridClock, dirIds } = this.node;
    const unlockAll = (isUnsure: boolean): void => {
      for (const leader of leaders) this.unlock(leader, isUnsure);
    };
    const refusal = this.#refusal(rows);
    if (refusal !== undefined) {
      unlockAll(false);
      return refusal;
    }
    const epochs = new Map(Array.from(this.#configs, ([group, { epoch }]) => [group, epoch]));
    const prepare = { id: `${hybridClock.next()} ${dirIds.own.dirId}`, epochs, rows };
    const preparing = this.#prepare(prepare);
    // A read-only transaction can unlock now, since it held all its locks together. It only needs to confirm that the
    // epochs were still current.
    if (rows.length === 0) unlockAll(false);
    const { isDecided, mayBePrepared, verdicts } = await preparing;
    if (isDecided) {
      if (rows.length > 0) void this.#finish(prepare, leaders);
      return undefined;
    }
    if (rows.length > 0) unlockAll(mayBePrepared);
    if (mayBePrepared) return this.#awaitOutcome(prepare);
    if (verdicts.has(VERDICT.diskFull)) return DISKS_FULL;
    // Querying the outcome makes the leaders start new epochs. They may not know yet that theirs were superseded.
    if (verdicts.has(VERDICT.ok)) await queryOutcome(this.node, prepare);
    return LEADER_GONE;
  }

  #refusal(rows: readonly FinalRow[]): Failure | undefined {
    const { rpc, databases } = this.node;
    if (bytesOf(rows) > PREPARE_BYTES_MAX) return TOO_LARGE;
    if (rows.some(({ address }) => this.#lacksZones(address))) return TOO_FEW_ZONES;
    const areReachable = [...this.#configs.values()].every(({ voters }) => mayBeMajority(voters, rpc.isReachable));
    const areGranted = rows.every(({ address }) => this.#configs.has(groupOf(this.node, address)));
    return areReachable && areGranted && this.#databases === databases.stamp ? undefined : LEADER_GONE;
  }

  /** Any majority decides a write, so each majority must span the zones that the keyspace requires. */
  #lacksZones(address: Address): boolean {
    const { writeZones } = this.node.keyspaces.ofRow(address);
    if (writeZones === undefined) return false;
    const group = groupOf(this.node, address);
    const { targets } = placementOf(this.node, group);
    const isSpread = (voters: readonly Voter[]): boolean => {
      const zones = targets.filter(({ id }) => voters.some((voter) => voter.id === id)).map(({ zone }) => zone);
      return majoritiesSpan(writeZones, voters.length, zones);
    };
    return this.#configs.get(group)?.voters.some(isSpread) === false;
  }

  /** Whether only one machine has the prepared write, although a voter on another is reachable. */
  #awaitsMachine(group: StrictGroup, config: EpochConfig, taken: Agreements): boolean {
    const placement = placementOf(this.node, group);
    if (placement.sharedMachines === undefined) return false;
    const machines = new Set(Array.from(taken.of(group).keys(), (id) => machineIn(placement, id)));
    const isElsewhere = (id: NodeId): boolean =>
      this.node.rpc.isReachable(id) && !machines.has(machineIn(placement, id));
    return machines.size === 1 && votersOf([[group, config]]).some(isElsewhere);
  }

  /**
   * Sends the prepare request, first to groups that need every voter for a majority. If one of those voters is down,
   * the other groups never see the write, so their keys are not blocked.
   */
  async #prepare(prepare: PreparedWrite): Promise<PrepareResult> {
    const { rpc, queries } = this.node;
    const request = { databases: this.#databases, prepare };
    const [taken, verdicts, sent] = [new Agreements(), new Set<number>(), new Set<NodeId>()];
    let [refusals, isOver] = [0, false];
    const onReply = (reply: Reply<PrepareResponse> | undefined): void => {
      if (reply === undefined) return;
      for (const group of reply.answer.accepted) taken.add(group, reply.from);
      if (reply.answer.accepted.length === 0) refusals++;
      verdicts.add(reply.answer.verdict);
      isOver ||= reply.answer.isSuperseded;
    };
    const all = [...this.#configs];
    const unanimous = all.filter(([, { voters }]) => voters.some(({ length }) => length <= 2));
    for (const groups of unanimous.length > 0 ? [unanimous, all] : [all]) {
      const voters = votersOf(groups).filter((id) => !sent.has(id) && rpc.isReachable(id));
      for (const id of voters) sent.add(id);
      const awaitsMachine = (): boolean =>
        prepare.rows.length > 0 && groups.some(([group, config]) => this.#awaitsMachine(group, config, taken));
      const isEnough = (): boolean => isOver || (taken.haveMajorities(groups) && !awaitsMachine());
      await rpc.gather(
        queries.vote,
        voters.map((id) => [id, request]),
        onReply,
        isEnough,
      );
      if (!taken.haveMajorities(groups)) break;
    }
    const mayBePrepared = prepare.rows.length > 0 && refusals < sent.size;
    return { isDecided: taken.haveMajorities(all), mayBePrepared, verdicts };
  }

  /**
   * Runs the apply and end phases. The leaders recover from any failure here, because voters report writes that stay
   * prepared.
   */
  async #finish({ id, rows }: PreparedWrite, leaders: readonly Target[]): Promise<void> {
    const { node } = this;
    const onMissed = (nodeId: NodeId): void => {
      for (const leader of leaders) if (leader.id === nodeId) this.unlock(leader, true);
    };
    const bytes = bytesOf(rows);
    node.counters.coordinated_puts += rows.length;
    node.writes.begin(bytes);
    const all = { prepare: id, transaction: this.id, rows };
    if (await applyRows(node, this.#configs, all, { leaders: this.#leaders, onMissed }))
      this.ended.add(id, votersOf([...this.#configs]));
    node.writes.end(bytes);
  }

  /** Polls for the outcome of an in-doubt write. The leaders, not this node, resolve it. */
  async #awaitOutcome(prepare: PreparedWrite): Promise<Failure | undefined> {
    const { pause, world } = this.node;
    const untilUs = world.clock.monotonicUs() + OUTCOME_WAIT_MS_MAX * 1000;
    do {
      const { outcome } = await queryOutcome(this.node, prepare);
      if (outcome === OUTCOME.open || outcome === OUTCOME.committed) return undefined;
      if (outcome !== undefined) return outcome === OUTCOME.absent ? LEADER_GONE : OUTCOME_UNKNOWN;
    } while (world.clock.monotonicUs() < untilUs && (await pause.sleep(RETRY_MS)));
    return OUTCOME_UNKNOWN;
  }

  /**
   * Returns the version vector of all the collection's rows. The leader has the latest rows, and any majority has all
   * earlier ones.
   */
  async #seen(owner: Address): Promise<VersionVector | Failure> {
    const group = groupOf(this.node, owner);
    const [config, leader] = [this.#configs.get(group), this.#leaders.get(group)];
    if (config === undefined || leader === undefined) return LEADER_GONE;
    const answered = new Agreements();
    const isEnough = (): boolean => answered.of(group).has(leader) && answered.haveMajorities([[group, config]]);
    let clock: VersionVector = new Map();
    await this.node.rpc.gather(
      this.node.queries.seen,
      Array.from(new Set([leader, ...idsOf(config.voters)]), (id) => [id, owner]),
      (reply) => {
        if (reply === undefined) return;
        answered.add(group, reply.from);
        clock = joinClocks(clock, reply.answer);
      },
      isEnough,
    );
    return isEnough() ? clock : LEADER_GONE;
  }
}

function votersOf(groups: readonly (readonly [StrictGroup, EpochConfig])[]): NodeId[] {
  const lists = new Set(groups.map(([, { voters }]) => voters));
  return idsOf([...lists].flat());
}

function bytesOf(rows: readonly FinalRow[]): number {
  return rows.reduce((bytes, { address, object }) => bytes + address.key.length + object.length, 0);
}
