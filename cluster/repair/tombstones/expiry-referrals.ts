/**
 * Passes the expiries of keys that the local replica notices to `ExpiryNotifier`, if the key's leader finds that they
 * stand. The leader notices them itself, but a node that has just replaced it may have done so before it led.
 *
 * ```
 *   referral   u8 0 | any number of (key | expiry u64)     `QUERY_KIND.expiryReferral`, since protocol 17
 *   response   for each key u8: 0, this node cannot decide; 1, decided; 2, the key is locked
 *   announced  u8 1 | the same                             to the other replicas, with an empty response
 * ```
 */

import { InFlight } from '../../background/in-flight.js';
import { addTo } from '../../bytes/add-to.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import { decode, encode, fieldsOf, oneOf, restOf, U64 } from '../../bytes/codecs.js';
import { WORK_MS_MAX } from '../../collections/limits.js';
import { loadRows } from '../../collections/row-source.js';
import type { ExpiryVerdicts } from '../../executor/expiry-verdicts.js';
import type { LockTable } from '../../executor/lock-table.js';
import { sleep } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { queryOrRelay } from '../../quorum/eligibility/relay.js';
import { confirmLeadership, isLeader, leaderOf, placementOf } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import type { KeyWritten } from '../../storage/replica/record-writer.js';
import { siblingsIn } from '../../versioning/codec.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { withAddresses } from '../../wire/row-fields.js';
import type { ExpiredKey, ExpiryNotifier } from './expiry-notifier.js';
import { CONFIRMATION_WAITS_MAX, EXPIRED_REPORT_BYTES, REFERRAL_FAILURES_MAX, REFERRAL_RETRY_MS } from './limits.js';

const requests = withAddresses((address) => {
  const keys = restOf(fieldsOf({ address, expiryMs: U64 }));
  return oneOf('kind', { referral: [0, { keys }], announced: [1, { keys }] });
});
const FAILED = 0;
const DECIDED = 1;
const LOCKED = 2;

interface Referral extends ExpiredKey {
  failures: number;
}

export class ExpiryReferrals {
  readonly inFlight = new InFlight();
  readonly #pending: ExpiredKey[] = [];
  /** By address name, the undecided expiries whose keys have not been written since. */
  readonly #referred = new Map<string, ExpiredKey>();
  readonly #announced: ExpiredKey[] = [];

  constructor(
    private readonly node: QuorumDependencies,
    private readonly table: LockTable,
    private readonly verdicts: ExpiryVerdicts,
    private readonly notifier: ExpiryNotifier,
  ) {
    notifier.onAnnounced = (key) => {
      if (verdicts.covers(key.address) && this.#announced.push(key) === 1)
        node.world.timers.endOfTick(() => this.#tellReplicas(this.#announced.splice(0)));
    };
  }

  /** Called during the write with which the local replica removes an expired value. */
  readonly keyExpired = (address: Address, expiryMs: number): void => {
    const key = { address, expiryMs };
    if (!this.verdicts.covers(address)) this.notifier.keyExpired(address, expiryMs);
    else if (this.#mayDecide(address)) this.#decideHere(key);
    else this.#open(key);
  };

  /** Serves `QUERY_KIND.expiryReferral`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const { kind, keys = [] } = tryDecode(() => decode(requests(this.node.routes.partitionCount), body)) ?? {};
    if (kind === 'announced') for (const key of keys) this.notifier.markNotified(key);
    void this.#decideAll(kind === 'referral' ? keys : []).then((results) => respond(Buffer.from(results)));
  };

  #mayDecide(address: Address): boolean {
    return this.table.isLocked(address.name) || this.node.leaders.canLead(placementOf(this.node, address), address);
  }

  #open(key: ExpiredKey): void {
    const { replica, world } = this.node;
    if (this.#referred.size === 0) replica.onKeyWritten('referrals', this.#written);
    this.#referred.set(key.address.name, key);
    if (this.#pending.push(key) > 1) return;
    world.timers.endOfTick(() => {
      const keys = this.#pending.splice(0);
      this.inFlight.add(this.#refer(keys).then(() => this.#close(keys)));
    });
  }

  #close(keys: readonly ExpiredKey[]): void {
    for (const key of keys) if (this.#referred.get(key.address.name) === key) this.#referred.delete(key.address.name);
    if (this.#referred.size === 0) this.node.replica.onKeyWritten('referrals', undefined);
  }

  /** This node may become the leader during a referral. Its first write would erase the expiry without noticing it. */
  readonly #written: KeyWritten = ({ address }, isSameVersion) => {
    const key = isSameVersion ? undefined : this.#referred.get(address.name);
    if (key === undefined) return;
    this.#referred.delete(address.name);
    if (this.#mayDecide(address) && !this.notifier.isNotified(key)) this.#decideHere(key);
  };

  /** A replica that notices the expiry later would refer it, and by then another node may be the notifier. */
  #tellReplicas(keys: readonly ExpiredKey[]): void {
    const byReplica = new Map<Peer, ExpiredKey[]>();
    for (const key of keys) {
      const { targets, written } = placementOf(this.node, key.address);
      for (const { peer } of targets.slice(0, written)) if (peer?.reachable() === true) addTo(byReplica, peer, key);
    }
    for (const [peer, all] of byReplica) for (const part of partsOf(all)) void this.#query(peer, 'announced', part);
  }

  /** Repeats the referral while a key is locked, because its leader may yet fail. If none responds, this node decides. */
  async #refer(keys: readonly ExpiredKey[]): Promise<void> {
    const { node } = this;
    const untilUs = node.world.clock.monotonicUs() + WORK_MS_MAX * 1000;
    let left = keys.map((key): Referral => ({ ...key, failures: 0 }));
    while (!node.leaders.isStopped && node.world.clock.monotonicUs() < untilUs) {
      const byLeader = new Map<Peer | undefined, Referral[]>();
      for (const key of left)
        if (!this.notifier.isNotified(key)) addTo(byLeader, leaderOf(node, key.address)?.peer, key);
      left = (await Promise.all(Array.from(byLeader, ([leader, part]) => this.#send(leader, part)))).flat();
      if (left.length === 0) return;
      await sleep(node.world.timers, REFERRAL_RETRY_MS);
    }
  }

  /** Returns the keys that remain undecided. */
  async #send(leader: Peer | undefined, keys: readonly Referral[]): Promise<Referral[]> {
    const left: Referral[] = [];
    for (const part of partsOf(keys)) {
      const results = await (leader === undefined ? this.#decideAll(part) : this.#query(leader, 'referral', part));
      for (const [at, key] of part.entries()) {
        if (results[at] === DECIDED) continue;
        if (results[at] === LOCKED || ++key.failures < REFERRAL_FAILURES_MAX) left.push(key);
        else if (this.#isStored(key)) this.notifier.keyExpired(key.address, key.expiryMs);
      }
    }
    return left;
  }

  async #query(peer: Peer, kind: 'referral' | 'announced', keys: readonly ExpiredKey[]): Promise<number[]> {
    const { leaders, routes } = this.node;
    const body = encode(requests(routes.partitionCount), { kind, keys });
    const response = await queryOrRelay(leaders, peer, QUERY_KIND.expiryReferral, body);
    return typeof response === 'string' ? [] : [...response];
  }

  #decideAll(keys: readonly ExpiredKey[]): Promise<number[]> {
    return Promise.all(keys.map((key) => this.#decide(key)));
  }

  async #decide(key: ExpiredKey): Promise<number> {
    const { node, table } = this;
    const { address } = key;
    // Without a pause, because a write that follows the confirmation would erase the expiry.
    for (let left = CONFIRMATION_WAITS_MAX; !(await confirmLeadership(node, address)); left--)
      if (left === 0 || node.leaders.isStopped || !isLeader(node, address)) return FAILED;
    if (node.replica.peek(address) === undefined && (await loadRows(node.replica, [address])) !== undefined)
      return FAILED;
    if (!this.#isStored(key)) return DECIDED;
    this.#decideHere(key);
    return table.isLocked(address.name) ? LOCKED : DECIDED;
  }

  #decideHere(key: ExpiredKey): void {
    const { address, expiryMs } = key;
    const announce = (): void => this.notifier.keyExpired(address, expiryMs);
    const isStored = (): boolean => this.#isStored(key);
    const refer = (): void => this.#open(key);
    this.verdicts.decide(address, { expiryMs, isStored, isSuperseded: () => !isStored(), announce, refer });
  }

  /** Whether the deadline has passed here, and no write has replaced it. */
  #isStored({ address, expiryMs }: ExpiredKey): boolean {
    const { replica, world } = this.node;
    const object = replica.peek(address);
    if (expiryMs > world.clock.nowMs()) return false;
    return !object || siblingsIn(object).some((sibling) => sibling.expiryMs === expiryMs);
  }
}

function partsOf<K extends ExpiredKey>(keys: readonly K[]): Iterable<K[]> {
  return chunksByBytes(keys, ({ address }) => address.key.length, EXPIRED_REPORT_BYTES);
}
