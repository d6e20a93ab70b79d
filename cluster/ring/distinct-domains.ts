/**
 * Finds the largest set of nodes that includes the first node of a ring walk, and in which no two share a zone or host.
 * A greedy choice can fall short if hosts span zones: after a/1 (zone/host), choosing b/2 excludes c/2, whereas b/3
 * does not. So this computes a maximum matching of zones to hosts, with nodes as edges (Kuhn's augmenting paths).
 * @param walk node indexes
 * @param zones the zone number of each node; `hosts` likewise
 * @returns node indexes, in walk order
 */
export function maxDistinctDomains(walk: readonly number[], zones: Int32Array, hosts: Int32Array): number[] {
  const [first] = walk;
  if (first === undefined) return [];
  const ofZone = new Map<number, number[]>();
  for (const node of walk) {
    const zone = zones[node] ?? 0;
    if (zone === zones[first] || hosts[node] === hosts[first]) continue;
    const known = ofZone.get(zone);
    if (known === undefined) ofZone.set(zone, [node]);
    else known.push(node);
  }
  const holders = new Map<number, number>();
  /**
   * Augmenting step of a bipartite matching: assigns a host to the zone, and reassigns any zone that already has that
   * host.
   */
  const augment = (zone: number, visited: Set<number>): boolean => {
    for (const node of ofZone.get(zone) ?? []) {
      const host = hosts[node] ?? 0;
      if (visited.has(host)) continue;
      visited.add(host);
      const holder = holders.get(host);
      if (holder !== undefined && !augment(zones[holder] ?? 0, visited)) continue;
      holders.set(host, node);
      return true;
    }
    return false;
  };
  for (const zone of ofZone.keys()) augment(zone, new Set());
  const chosen = new Set([first, ...holders.values()]);
  return walk.filter((node) => chosen.has(node));
}
