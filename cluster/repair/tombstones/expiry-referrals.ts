/**
 * Passes the expiries of keys that the local replica notices to `ExpiryNotifier`, if the key's leader finds that they
 * stand. The leader notices them itself, but a node that has just replaced it may have done so before it led.
 *
 * ```
 *   request    any number of (key | expiry u64)         `QUERY_KIND.expiryReferral`, since protocol 17
 *   response   for each key u8: 0, this node cannot decide; 1, decided; 2, the key is locked
 * ```
 */

import { addTo } from '../../bytes/add-to.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import { decode, encode, fieldsOf, restOf, U64 } from '../../bytes/codecs.js';
import { WORK_MS_MAX } from '../../collections/limits.js';
import { loadRows } from '../../collections/row-source.js';
import type { ExpiryVerdicts } from '../../executor/expiry-verdicts.js';
import type { LockTable } from '../../executor/lock-table.js';
import { sleep } from '../../ports/timers.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { queryOrRelay } from '../../quorum/eligibility/relay.js';
import { confirmLeadership, leaderOf, placementOf } from '../../quorum/key-placement.js';
import type { Address } from '../../ring/address.js';
import { siblingsIn } from '../../versioning/codec.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { withAddresses } from '../../wire/row-fields.js';
import type { ExpiredKey } from './expiry-notifier.js';
import { EXPIRED_REPORT_BYTES, REFERRAL_FAILURES_MAX, REFERRAL_RETRY_MS } from './limits.js';

const referrals = withAddresses((address) => restOf(fieldsOf({ address, expiryMs: U64 })));
const FAILED = 0;
const DECIDED = 1;
const LOCKED = 2;

interface Referral extends ExpiredKey {
  failures: number;
}

export class ExpiryReferrals {
  readonly #pending: ExpiredKey[] = [];

  constructor(
    private readonly node: QuorumDependencies,
    private readonly table: LockTable,
    private readonly verdicts: ExpiryVerdicts,
    private readonly announce: (address: Address, expiryMs: number) => void,
  ) {}

  /** Called during the write with which the local replica removes an expired value. */
  readonly keyExpired = (address: Address, expiryMs: number): void => {
    const { node, table, verdicts } = this;
    const key = { address, expiryMs };
    const announce = (): void => this.announce(address, expiryMs);
    if (!verdicts.covers(address)) announce();
    else if (table.isLocked(address.name) || node.leaders.canLead(placementOf(node, address), address))
      verdicts.decide(address, { expiryMs, isStored: () => this.#isStored(key), announce });
    else if (this.#pending.push(key) === 1)
      node.world.timers.endOfTick(() => void this.#refer(this.#pending.splice(0)));
  };

  /** Serves `QUERY_KIND.expiryReferral`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const keys = tryDecode(() => decode(referrals(this.node.routes.partitionCount), body)) ?? [];
    void this.#decideAll(keys).then((results) => respond(Buffer.from(results)));
  };

  /** Repeats the referral while a key is locked, because its leader may yet fail. If none responds, this node decides. */
  async #refer(keys: readonly ExpiredKey[]): Promise<void> {
    const { node } = this;
    const untilUs = node.world.clock.monotonicUs() + WORK_MS_MAX * 1000;
    let left = keys.map((key): Referral => ({ ...key, failures: 0 }));
    while (!node.leaders.isStopped && node.world.clock.monotonicUs() < untilUs) {
      const byLeader = new Map<Peer | undefined, Referral[]>();
      for (const key of left) addTo(byLeader, leaderOf(node, key.address)?.peer, key);
      left = (await Promise.all(Array.from(byLeader, ([leader, part]) => this.#send(leader, part)))).flat();
      if (left.length === 0) return;
      await sleep(node.world.timers, REFERRAL_RETRY_MS);
    }
  }

  /** Returns the keys that remain undecided. */
  async #send(leader: Peer | undefined, keys: readonly Referral[]): Promise<Referral[]> {
    const left: Referral[] = [];
    for (const part of chunksByBytes(keys, ({ address }) => address.key.length, EXPIRED_REPORT_BYTES)) {
      const results = await (leader === undefined ? this.#decideAll(part) : this.#query(leader, part));
      for (const [at, key] of part.entries()) {
        if (results[at] === DECIDED) continue;
        if (results[at] === LOCKED || ++key.failures < REFERRAL_FAILURES_MAX) left.push(key);
        else if (this.#isStored(key)) this.announce(key.address, key.expiryMs);
      }
    }
    return left;
  }

  async #query(leader: Peer, keys: readonly ExpiredKey[]): Promise<number[]> {
    const { leaders, routes } = this.node;
    const body = encode(referrals(routes.partitionCount), keys);
    const response = await queryOrRelay(leaders, leader, QUERY_KIND.expiryReferral, body);
    return typeof response === 'string' ? [] : [...response];
  }

  #decideAll(keys: readonly ExpiredKey[]): Promise<number[]> {
    return Promise.all(keys.map((key) => this.#decide(key)));
  }

  async #decide(key: ExpiredKey): Promise<number> {
    const { node, table } = this;
    const { address, expiryMs } = key;
    if (!(await confirmLeadership(node, address))) return FAILED;
    if (node.replica.peek(address) === undefined && (await loadRows(node.replica, [address])) !== undefined)
      return FAILED;
    if (!this.#isStored(key)) return DECIDED;
    if (table.isLocked(address.name)) return LOCKED;
    this.announce(address, expiryMs);
    return DECIDED;
  }

  /** Whether the deadline has passed here, and no write has replaced it. */
  #isStored({ address, expiryMs }: ExpiredKey): boolean {
    const { replica, world } = this.node;
    const object = replica.peek(address);
    if (expiryMs > world.clock.nowMs()) return false;
    return !object || siblingsIn(object).some((sibling) => sibling.expiryMs === expiryMs);
  }
}
