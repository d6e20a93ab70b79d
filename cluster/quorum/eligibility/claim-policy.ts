/** Decides which prefixes this node claims, and when it releases them (see `README.md`). */
import type { Counters } from '../../counters.js';
import type { Keyspaces } from '../../keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { type LiveClaim, SEPARATOR } from './claims.js';
import type { KnowsLeads, ProgramKey } from './knows-leads.js';
import { CLAIM } from './limits.js';

export interface ClaimDependencies {
  readonly self: NodeId;
  readonly keyspaces: Keyspaces;
  readonly counters: Pick<Counters, 'prefix_claims' | 'prefix_releases'>;
  readonly placementOf: (address: Address) => Placement;
  /** Whether every node understands claims. */
  readonly isUpgraded: () => boolean;
  readonly strict: () => { covers(address: Address): boolean; overlaps(prefix: string): boolean };
}

interface Claimant extends Pick<KnowsLeads, 'leadOf'> {
  readonly isWhole: boolean;
  readonly claimed: readonly string[];
  claimOn(placement: Placement, address: Address): LiveClaim | undefined;
  setClaims(prefixes: readonly string[]): void;
}

export class ClaimPolicy {
  /** How many programs of the current window began with the same keys. */
  readonly #counts = new Map<string, number>();
  /** Both by prefix: the keys of a frequent program, and the last use of an own claim. */
  readonly #candidates = new Map<string, readonly Address[]>();
  #usedMs = new Map<string, number>();
  #nowMs = 0;
  #windowEndMs = 0;
  #nextChangeMs = 0;

  constructor(
    private readonly around: ClaimDependencies,
    private readonly leads: Claimant,
  ) {}

  /** HOT PATH. */
  noteProgram(keys: readonly ProgramKey[]): void {
    if (keys.length < 2 || !this.around.isUpgraded()) return;
    for (const { address } of keys) {
      const claim = this.leads.claimOn(this.around.placementOf(address), address);
      if (claim?.node === this.around.self) this.#usedMs.set(claim.prefix, this.#nowMs);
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
      this.#candidates.set(commonPrefix(declared), declared);
  }

  /** Called periodically with the monotonic time. Publishes all due claims and releases as one change. */
  review(nowMs: number): void {
    this.#nowMs = nowMs;
    if (nowMs >= this.#windowEndMs) {
      this.#counts.clear();
      this.#windowEndMs = nowMs + CLAIM.windowMs;
    }
    const { claimed, isWhole } = this.leads;
    if (nowMs < this.#nextChangeMs || claimed.length + this.#candidates.size === 0) return;
    const usedMs = (prefix: string): number => this.#usedMs.get(prefix) ?? nowMs;
    const kept = claimed.filter((prefix) => nowMs - usedMs(prefix) < CLAIM.idleMs && this.#isAllowed(prefix));
    const added = [...this.#candidates]
      .filter(([prefix, keys]) => isWhole && this.#isAllowed(prefix) && this.#wouldHelp(keys))
      .map(([prefix]) => prefix)
      .slice(0, CLAIM.perNodeMax - kept.length);
    this.#candidates.clear();
    this.#usedMs = new Map(kept.map((prefix) => [prefix, usedMs(prefix)]));
    if (added.length === 0 && kept.length === claimed.length) return;
    this.#nextChangeMs = nowMs + CLAIM.changeMs;
    this.around.counters.prefix_claims += added.length;
    this.around.counters.prefix_releases += claimed.length - kept.length;
    this.leads.setClaims([...kept, ...added]);
  }

  /** Whether no claim covers the keys, they have several leaders, and a claim would move one of them here. */
  #wouldHelp(keys: readonly Address[]): boolean {
    const leaders = new Set<NodeId | undefined>();
    let moves = false;
    for (const address of keys) {
      const placement = this.around.placementOf(address);
      if (this.leads.claimOn(placement, address) !== undefined) return false;
      const leader = this.leads.leadOf(placement)?.id;
      leaders.add(leader);
      moves ||= placement.isPrimary && leader !== this.around.self;
    }
    return moves && leaders.size > 1;
  }

  /** Only the claimant checks the quorums, so nodes agree on the leader even while their configurations differ. */
  #isAllowed(prefix: string): boolean {
    const { keyspaces, strict } = this.around;
    const rows = [keyspaces.of(prefix), ...keyspaces.rows().filter((row) => row.prefix.startsWith(prefix))];
    return prefix !== '' && rows.every(({ n, r, w }) => r + w > n) && !strict().overlaps(prefix);
  }
}

/** The longest one that ends with the separator, or ''. */
function commonPrefix(keys: readonly Address[]): string {
  let common = keys[0].key;
  for (const { key } of keys) while (!key.startsWith(common)) common = common.slice(0, -1);
  return common.slice(0, common.lastIndexOf(SEPARATOR) + 1);
}
