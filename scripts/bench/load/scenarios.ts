/** An event, such as a node failure, that is triggered while the cluster is under steady load. */
import type { LoadedCluster } from './loaded-cluster.js';

export interface Scenario {
  /** Used as the log file's name. */
  readonly name: string;
  readonly description: string;
  /** When to trigger the event, as a fraction of the measurement time. */
  readonly at: number;
  /** Takes a healthy cluster to the scenario's initial state. */
  readonly before?: (cluster: LoadedCluster) => Promise<void>;
  /** Resolves when the event is over. */
  readonly trigger?: (cluster: LoadedCluster) => Promise<void>;
  /** Makes the cluster healthy again. */
  readonly after?: (cluster: LoadedCluster) => Promise<void>;
}

/** The join comes last, because its node stays. */
export const SCENARIOS: readonly Scenario[] = [
  { name: 'healthy', description: 'Cartwheel, healthy', at: 0 },
  { name: 'restart', description: 'rolling restart', at: 0, trigger: (cluster) => cluster.restartEach() },
  {
    name: 'killed',
    description: 'a node is killed',
    at: 0.5,
    trigger: (cluster) => cluster.killLast(),
    after: (cluster) => cluster.startLast(),
  },
  {
    name: 'refill',
    description: 'an empty disk is refilled',
    at: 0,
    before: (cluster) => cluster.wipeLast(),
    trigger: (cluster) => cluster.startLast(),
  },
  { name: 'join', description: 'a fourth node joins', at: 0, trigger: (cluster) => cluster.addOne() },
];
