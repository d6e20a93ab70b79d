/** An event, such as a node failure, that is triggered while the cluster is under steady load. */
import type { LoadedCluster } from './loaded-cluster.js';

export interface Scenario {
  /** Used as the log file's name. */
  readonly name: string;
  readonly description: string;
  /** When to trigger the event, as a fraction of the measurement time. */
  readonly at: number;
  readonly trigger: (cluster: LoadedCluster) => void | Promise<void>;
  /** Awaited before the next scenario starts. */
  readonly after: (cluster: LoadedCluster) => Promise<void>;
}

const NOOP = async (): Promise<void> => undefined;

/** Order matters: each scenario starts from the state left by the previous one. */
export const SCENARIOS: readonly Scenario[] = [
  { name: 'quiet', description: 'three nodes, quiet', at: 0, trigger: NOOP, after: NOOP },
  {
    name: 'killed',
    description: 'one of three nodes killed in the middle',
    at: 0.5,
    trigger: (cluster) => cluster.killOne(),
    after: (cluster) => cluster.wipeKilled(),
  },
  {
    name: 'healing',
    description: 'the killed node comes back with an empty folder',
    at: 0,
    trigger: (cluster) => cluster.restartKilled(),
    after: (cluster) => cluster.waitForRepair(),
  },
  {
    name: 'joining',
    description: 'a fourth node joins',
    at: 0,
    trigger: (cluster) => cluster.addOne(),
    after: NOOP,
  },
];
