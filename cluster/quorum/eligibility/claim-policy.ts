/** Decides when this node claims and releases leadership of key prefixes (see `README.md`). */

import type { Counters } from '../../counters.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { QuorumChanges } from '../../placement/keyspaces/quorum-changes.js';
import type { Placement } from '../../placement/placement.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { claimablePrefix, type LiveClaim, overlapsAny, SEPARATOR } from './claims.js';
import type { LeaderView, ProgramKey } from './leader-view.js';
import { CLAIM } from './limits.js';
import { PrefixTraffic } from './prefix-traffic.js';
import { RecurringKeys } from './recurring-keys.js';

export interface ClaimDependencies {
  readonly self: NodeId;
  readonly keyspaces: Keyspaces;
  readonly quorumChanges: Pick<QuorumChanges, 'onChange' | 'prefixesWithOtherN'>;
  readonly counters: Pick<Counters, 'prefix_claims' | 'prefix_releases'>;
  readonly placementOf: (address: Address) => Placement;
  /** Whether this replica has a collection of at least `CLAIM.heavyRows` rows under the prefix. */
  readonly hasHeavyKeys: (prefix: string) => boolean;
  /** Whether all nodes apply a claim whose prefix does not end with a colon. */
  readonly hasWordClaims: () => boolean;
  readonly strict: () => { covers(address: Address): boolean; overlaps(prefix: string): boolean };
}

interface Claimant extends Pick<LeaderView, 'leaderOf'> {
  readonly mayClaim: boolean;
  readonly claimed: readonly string[];
  claimOn(placement: Placement, address: Address): LiveClaim | undefined;
  setClaims(prefixes: readonly string[]): void;
}

export class ClaimPolicy {
  /** Number of programs in the current time window, grouped by their first declared keys. */
  readonly #counts = new Map<string, number>();
  /** Both by prefix: the keys of a frequent program, and when this node last used its claim. */
  readonly #candidates = new Map<string, readonly Address[]>();
  #usedMs = new Map<string, number>();
  readonly #recurring = new RecurringKeys();
  readonly #traffic = new PrefixTraffic();
  /** When each prefix was last considered for a traffic-based claim. The entry is kept as long as that claim lasts. */
  readonly #consideredMs = new Map<string, number>();
  #jobs = 0;
  #trafficEndMs = 0;
  #nowMs = 0;
  #windowEndMs = 0;
  #nextChangeMs = 0;

  constructor(
    private readonly deps: ClaimDependencies,
    private readonly leaders: Claimant,
  ) {}

  /** HOT PATH. */
  noteJob(address: Address, isReceived: boolean): void {
    if (++this.#jobs < CLAIM.sampleEvery) return;
    this.#jobs = 0;
    const placement = this.deps.placementOf(address);
    const prefix = address.key.slice(0, address.key.indexOf(SEPARATOR) + 1);
    if (prefix === '' || prefix.length > CLAIM.keyBytesMax || !placement.isPrimary) return;
    const claim = this.leaders.claimOn(placement, address);
    if (claim !== undefined && (claim.node !== this.deps.self || claim.prefix !== prefix)) return;
    if (claim !== undefined && !isReceived) this.#usedMs.set(prefix, this.#nowMs);
    this.#traffic.add(
      prefix,
      isReceived ? 'received' : this.leaders.leaderOf(placement, address)?.peer ? 'forwarded' : 'local',
    );
  }

  /** HOT PATH. */
  noteProgram(keys: readonly ProgramKey[]): void {
    // A single predicted key is the anchor of several.
    if (keys.length < 2 && keys.at(0)?.isGuess !== true) return;
    for (const { address } of keys) {
      const claim = this.leaders.claimOn(this.deps.placementOf(address), address);
      if (claim?.node === this.deps.self) this.#usedMs.set(claim.prefix, this.#nowMs);
      if (claim !== undefined) return;
    }
    const declared = keys.filter(({ isGuess }) => isGuess !== true).map(({ address }) => address);
    const first = declared.slice(0, CLAIM.sameKeys).map(({ key }) => key);
    if (first.length < 2 || first.some(({ length }) => length > CLAIM.keyBytesMax)) return;
    if (this.#counts.size >= CLAIM.countedMax) this.#counts.clear();
    const name = first.join();
    const count = (this.#counts.get(name) ?? 0) + 1;
    this.#counts.set(name, count % CLAIM.programs);
    if (count === CLAIM.programs && this.#candidates.size < CLAIM.perNodeMax && this.#wouldHelp(declared))
      this.#candidates.set(claimablePrefix(declared.map(({ key }) => key)), declared);
  }

  /** Scripts find ever new keys under their prefix, so a claim helps only if it covers all partitions. */
  noteUndeclared(named: readonly ProgramKey[], used: readonly ProgramKey[]): void {
    const addresses = used.map(({ address }) => address);
    if (addresses.length < 2 || this.#candidates.size >= CLAIM.perNodeMax) return;
    const { n, targets } = this.deps.placementOf(addresses[0]);
    if (targets.length > n) return;
    const prefix = this.#recurring.add(
      named.map(({ address }) => address.key),
      addresses.map(({ key }) => key),
    );
    if (prefix !== undefined && this.#wouldHelp(addresses)) this.#candidates.set(prefix, addresses);
  }

  /** Called periodically with the monotonic time. Publishes all due claims and releases as one change. */
  review(nowMs: number): void {
    this.#nowMs = nowMs;
    if (nowMs >= this.#windowEndMs) {
      this.#counts.clear();
      this.#recurring.clear();
      this.#windowEndMs = nowMs + CLAIM.windowMs;
    }
    const { claimed, mayClaim } = this.leaders;
    if (nowMs < this.#nextChangeMs) return;
    const busy = nowMs < this.#trafficEndMs ? [] : this.#reviewTraffic(nowMs, claimed);
    if (claimed.length + this.#candidates.size + busy.length === 0) return;
    const usedMs = (prefix: string): number => this.#usedMs.get(prefix) ?? nowMs;
    const kept = claimed.filter((prefix) => nowMs - usedMs(prefix) < CLAIM.idleMs && this.#isAllowed(prefix));
    const ofPrograms = [...this.#candidates].filter(([, keys]) => this.#wouldHelp(keys)).map(([prefix]) => prefix);
    const added = [...new Set([...ofPrograms, ...busy])]
      .filter((prefix) => mayClaim && this.#isAllowed(prefix))
      .slice(0, CLAIM.perNodeMax - kept.length);
    this.#candidates.clear();
    this.#usedMs = new Map(kept.map((prefix) => [prefix, usedMs(prefix)]));
    if (added.length === 0 && kept.length === claimed.length) return;
    this.#nextChangeMs = nowMs + CLAIM.changeMs;
    this.deps.counters.prefix_claims += added.length;
    this.deps.counters.prefix_releases += claimed.length - kept.length;
    this.leaders.setClaims([...kept, ...added]);
  }

  /**
   * Returns the prefixes to claim, and marks a claim as idle if other nodes now send most of its traffic. Each prefix
   * is considered at most once per `idleMs`.
   */
  #reviewTraffic(nowMs: number, claimed: readonly string[]): string[] {
    const considered = this.#consideredMs;
    const { own, shared } = this.#traffic.take();
    this.#trafficEndMs = nowMs + CLAIM.changeMs;
    for (const [prefix, ms] of considered)
      if (nowMs - ms > CLAIM.idleMs && !claimed.includes(prefix)) considered.delete(prefix);
    for (const prefix of shared)
      if (considered.has(prefix) && claimed.includes(prefix)) this.#usedMs.set(prefix, Number.NEGATIVE_INFINITY);
    const fresh = own.filter((prefix) => this.leaders.mayClaim && !considered.has(prefix) && !claimed.includes(prefix));
    for (const prefix of fresh) considered.set(prefix, nowMs);
    return fresh.filter((prefix) => !this.deps.hasHeavyKeys(prefix));
  }

  /**
   * Whether a claim is worthwhile: the keys are unclaimed, have different leaders, and this node would take over at
   * least one of them.
   */
  #wouldHelp(keys: readonly Address[]): boolean {
    const leaders = new Set<NodeId | undefined>();
    let moves = false;
    for (const address of keys) {
      const placement = this.deps.placementOf(address);
      if (this.leaders.claimOn(placement, address) !== undefined) return false;
      const leader = this.leaders.leaderOf(placement, address)?.id;
      leaders.add(leader);
      moves ||= placement.isPrimary && leader !== this.deps.self;
    }
    return moves && leaders.size > 1;
  }

  /** Only the claimant checks the quorums, so nodes agree on the leader even while their configurations differ. */
  #isAllowed(prefix: string): boolean {
    const { hasWordClaims, keyspaces, quorumChanges, strict } = this.deps;
    if (!prefix.endsWith(SEPARATOR) && !hasWordClaims()) return false;
    if (overlapsAny(prefix, quorumChanges.prefixesWithOtherN)) return false;
    const rows = [keyspaces.of(prefix), ...keyspaces.rows().filter((row) => row.prefix.startsWith(prefix))];
    return prefix !== '' && rows.every(({ n, r, w }) => r + w > n) && !strict().overlaps(prefix);
  }
}
