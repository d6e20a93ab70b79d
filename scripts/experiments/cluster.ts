import { Cluster } from '../harness/processes/launcher.js';

const ALL_ARGS = ['--maxmemory', '256mb', '--loglevel', 'warning'];

/** Replication factor, read quorum and write quorum. */
export interface Quorum {
  readonly n: number;
  readonly r: number;
  readonly w: number;
}

export function quorumText({ n, r, w }: Quorum): string {
  return `(${n},${r},${w})`;
}

/** `args` are further options for every node, such as keyspaces. */
export function startCluster(count: number, { n, r, w }: Quorum, args: readonly string[] = []): Promise<Cluster> {
  return Cluster.start(count, ['--n', `${n}`, '--r', `${r}`, '--w', `${w}`, ...ALL_ARGS, ...args]);
}
