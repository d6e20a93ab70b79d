/** An event, such as a node failure, that is triggered while the cluster is under steady load. */
import { pause } from '../../harness/processes/wait.js';
import type { LoadedCluster } from './loaded-cluster.js';
import type { Traffic } from './traffic.js';

/** The idle spell lasts this many times as long as the measurement. */
const IDLE_FACTOR = 6;

export interface Scenario {
  /** Used as the log file's name. */
  readonly name: string;
  readonly description: string;
  /** When to trigger the event, as a fraction of the measurement time. */
  readonly at: number;
  /** Takes a healthy cluster to the scenario's initial state. */
  readonly before?: (cluster: LoadedCluster, seconds: number) => Promise<void>;
  /** How the load differs from that on a healthy cluster. */
  readonly traffic?: (usual: Traffic) => Partial<Traffic>;
  /** Resolves when the event is over. */
  readonly trigger?: (cluster: LoadedCluster) => Promise<void>;
  /** Makes the cluster healthy again. */
  readonly after?: (cluster: LoadedCluster) => Promise<void>;
}

/** The last two leave the cluster changed. */
export const SCENARIOS: readonly Scenario[] = [
  { name: 'healthy', description: 'Cartwheel, healthy', at: 0 },
  {
    name: 'idle',
    description: 'after an idle spell',
    at: 0,
    before: (_cluster, seconds) => pause(IDLE_FACTOR * seconds * 1000),
    traffic: () => ({ warmUpSeconds: 0 }),
  },
  {
    name: 'slow',
    description: 'another node becomes slow',
    at: 0,
    traffic: ({ addresses }) => ({ addresses: addresses.slice(0, -1) }),
    trigger: async (cluster) => cluster.starveLast(),
    after: (cluster) => cluster.relieveLast(),
  },
  { name: 'restart', description: 'rolling restart', at: 0, trigger: (cluster) => cluster.restartEach() },
  {
    name: 'killed',
    description: 'a node is killed',
    at: 0.5,
    trigger: (cluster) => cluster.killLast(),
    after: (cluster) => cluster.startLast(),
  },
  {
    name: 'return',
    description: 'a killed node returns',
    at: 0,
    before: (cluster) => cluster.killLast(),
    trigger: (cluster) => cluster.startLast(),
  },
  {
    name: 'refill',
    description: 'an empty disk is refilled',
    at: 0,
    before: (cluster) => cluster.wipeLast(),
    trigger: (cluster) => cluster.startLast(),
  },
  { name: 'join', description: 'a fourth node joins', at: 0, trigger: (cluster) => cluster.addOne() },
  {
    name: 'cold',
    description: 'a new cluster',
    at: 0,
    before: (cluster) => cluster.recreate(),
    traffic: () => ({ warmUpSeconds: 0 }),
  },
];
