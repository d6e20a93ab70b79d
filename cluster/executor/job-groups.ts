/** Splits programs into groups that can run independently. Each group keeps the order of its jobs. Pure. */

import type { Job } from './job.js';

type Grouped = Pick<Job, 'client' | 'mayNeedMore' | 'keys'>;

/**
 * Splits jobs into groups with disjoint keys. All jobs of one client that may use undeclared keys go into the same
 * group.
 */
export function byKeys<T extends Grouped>(jobs: readonly T[]): T[][] {
  /** A union-find forest. Each job's parent is an earlier job of its group, or the job itself. */
  const parents = jobs.map((_, at) => at);
  const rootOf = (at: number): number => {
    let root = at;
    while (parents[root] !== root) root = parents[root];
    parents[at] = root;
    return root;
  };
  const lastUsers = new Map<unknown, number>();
  for (const [at, { client, mayNeedMore, keys }] of jobs.entries()) {
    const names: unknown[] = keys.map(({ address }) => address.name);
    for (const name of mayNeedMore ? [...names, client] : names) {
      const [theirs, own] = [rootOf(lastUsers.get(name) ?? at), rootOf(at)];
      parents[Math.max(theirs, own)] = Math.min(theirs, own);
      lastUsers.set(name, at);
    }
  }
  return [...Map.groupBy(jobs, (_, at) => rootOf(at)).values()];
}
