import { maxDistinctDomains } from './distinct-domains.js';
import { numbered } from './numbered.js';

/** A node's failure domains. */
export interface Site {
  /** Nodes of one host are likely to fail together. */
  readonly host: string;
  /** Nodes of one zone may fail together. '' is a zone too. */
  readonly zone: string;
}

/**
 * Reorders a preference list as little as possible so that its first N nodes, for any N, span as many zones and hosts
 * as possible (Dynamo §4.6: the list is built by skipping positions on the ring). Zones take priority over hosts.
 */
export class ZoneSpread {
  readonly #zones: Int32Array;
  readonly #hosts: Int32Array;
  readonly #zoneCount: number;
  readonly #hostCount: number;
  /** Whether some host is in several zones, and some zone has several hosts. */
  readonly #isCrossed: boolean;

  /** @param nodes all nodes; walks refer to them by index */
  constructor(nodes: readonly Site[]) {
    this.#zones = numbered(nodes.map((node) => node.zone));
    this.#hosts = numbered(nodes.map((node) => node.host));
    this.#zoneCount = new Set(this.#zones).size;
    this.#hostCount = new Set(this.#hosts).size;
    const siteCount = new Set(nodes.map((_, node) => `${this.#zones[node]} ${this.#hosts[node]}`)).size;
    this.#isCrossed = siteCount > Math.max(this.#zoneCount, this.#hostCount);
  }

  /** @param walk every node once, in ring walk order */
  order(walk: readonly number[]): number[] {
    const order = new Order(this.#zones, this.#hosts, this.#zoneCount, this.#hostCount);
    const distinct = this.#isCrossed ? maxDistinctDomains(walk, this.#zones, this.#hosts) : walk;
    // One pass per step is enough, because a used zone or host never becomes available again.
    order.take(distinct, NEW_ZONE_AND_HOST);
    order.take(walk, NEW_ZONE);
    order.take(walk, NEW_HOST);
    order.take(walk, ANY);
    return order.nodes;
  }

  /**
   * Computes the first `count` nodes of the preference list from a prefix of the ring walk. Returns undefined if the
   * prefix is not enough to determine them.
   */
  firstOf(beginning: readonly number[], count: number): readonly number[] | undefined {
    if (this.#isCrossed) return undefined;
    const order = new Order(this.#zones, this.#hosts, this.#zoneCount, this.#hostCount, count);
    for (const fits of [NEW_ZONE_AND_HOST, NEW_ZONE, NEW_HOST, ANY]) {
      if (!order.take(beginning, fits)) return undefined;
      if (order.nodes.length === count) return order.nodes;
    }
    return undefined;
  }
}

const NEW_ZONE = 1;
const NEW_HOST = 2;
const NEW_ZONE_AND_HOST = NEW_ZONE | NEW_HOST;
const ANY = 0;

/**
 * Builds one preference list. A change to a 1,000-node ring builds thousands of long lists while blocking the event
 * loop, so this uses typed arrays and no callbacks.
 */
class Order {
  readonly nodes: number[] = [];
  readonly #zones: Int32Array;
  readonly #hosts: Int32Array;
  readonly #taken: Uint8Array;
  readonly #zoneSeen: Uint8Array;
  readonly #hostSeen: Uint8Array;
  #zonesLeft: number;
  #hostsLeft: number;
  readonly #countMax: number;

  constructor(zones: Int32Array, hosts: Int32Array, zoneCount: number, hostCount: number, countMax = zones.length) {
    this.#zones = zones;
    this.#hosts = hosts;
    this.#taken = new Uint8Array(zones.length);
    this.#zoneSeen = new Uint8Array(zoneCount);
    this.#hostSeen = new Uint8Array(hostCount);
    this.#zonesLeft = zoneCount;
    this.#hostsLeft = hostCount;
    this.#countMax = countMax;
  }

  /**
   * Appends the nodes of `walk` that satisfy `fits`. Returns true once the list is full or no unused zone or host
   * remains, so that a longer walk would change nothing.
   */
  take(walk: readonly number[], fits: number): boolean {
    for (const node of walk) {
      if (this.#isDone(fits)) return true;
      const zone = this.#zones[node] ?? 0;
      const host = this.#hosts[node] ?? 0;
      if (this.#taken[node] === 1) continue;
      if ((fits & NEW_ZONE) !== 0 && this.#zoneSeen[zone] === 1) continue;
      if ((fits & NEW_HOST) !== 0 && this.#hostSeen[host] === 1) continue;
      this.#taken[node] = 1;
      if (this.#zoneSeen[zone] === 0) this.#zonesLeft--;
      if (this.#hostSeen[host] === 0) this.#hostsLeft--;
      this.#zoneSeen[zone] = 1;
      this.#hostSeen[host] = 1;
      this.nodes.push(node);
    }
    return this.#isDone(fits);
  }

  #isDone(fits: number): boolean {
    if (this.nodes.length === this.#countMax) return true;
    if ((fits & NEW_ZONE) !== 0) return this.#zonesLeft === 0;
    return fits === NEW_HOST && this.#hostsLeft === 0;
  }
}
