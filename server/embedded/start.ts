/** The package's entry point: a server or a cluster for an application's tests. See `server/docs/embedding.md`. */
import { LocalCluster } from './local-cluster.js';

declare global {
  /** As in the types of Node.js, for projects whose `lib` lacks it. */
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/**
 * Server options by their names in the configuration file, such as `{ 'maxmemory-policy': 'allkeys-lru' }`. A boolean
 * means `yes` or `no`. An array repeats the option, as `keyspace` and `user` allow.
 */
export type ServerOptions = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export interface StartOptions {
  /** The number of nodes, 1 by default. */
  readonly nodes?: number | undefined;
  /** Keeps the data in this directory, with RocksDB. Without it, the data is in memory. */
  readonly dir?: string | undefined;
  /** The path of an RDB file, whose keys, functions and indexes become the data. `dir` must not hold any yet. */
  readonly rdb?: string | undefined;
  /** The options of all nodes, or a function from a node's index to its options. */
  readonly options?: ServerOptions | ((index: number) => ServerOptions) | undefined;
}

/** A node keeps its address when it restarts. */
export interface Node {
  /** Such as `redis://127.0.0.1:23817`. Includes the password if `requirepass` is set. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** Ends the node as a crash would. Resolves before the other nodes have taken over. */
  readonly kill: () => Promise<void>;
  /**
   * Starts the node again, after a clean shutdown if it is running. In an otherwise healthy cluster, resolves once it
   * has caught up.
   */
  readonly restart: () => Promise<void>;
}

/** `url`, `host` and `port` are those of the first node. Every node serves all keys. */
export interface Cluster extends Pick<Node, 'url' | 'host' | 'port'> {
  readonly nodes: readonly Node[];
  /**
   * Drops all traffic between the groups, in place of any earlier partition. The nodes that are not listed form one
   * more group. Clients can still reach every node. Resolves once the nodes have noticed.
   */
  readonly partition: (...groups: readonly (readonly Node[])[]) => Promise<void>;
  /** Ends the partition. If all nodes are running, resolves once they have exchanged the writes that they missed. */
  readonly heal: () => Promise<void>;
  /**
   * Moves the cluster's time forward by a whole number of milliseconds. Resolves once keys have expired and blocked
   * commands have timed out on all nodes. The application's own clock stays as it is.
   */
  readonly advanceTime: (ms: number) => Promise<void>;
  /** Ends all nodes. Rejects if one has failed by itself. May be called several times. */
  readonly stop: () => Promise<void>;
  /** The same as `stop`, for `await using`. */
  readonly [Symbol.asyncDispose]: () => Promise<void>;
}

/**
 * Resolves once all nodes are ready. If it rejects, for example because of an invalid option, nothing is left running.
 */
export async function start(options: StartOptions = {}): Promise<Cluster> {
  const cluster = await LocalCluster.start(options);
  const nodes = cluster.addresses.map(
    ({ url, host, port }, index): Node => ({
      url,
      host,
      port,
      kill: () => cluster.kill(index),
      restart: () => cluster.restart(index),
    }),
  );
  const { url, host, port } = nodes[0];
  return {
    url,
    host,
    port,
    nodes: [...nodes],
    partition: async (...groups) => cluster.partition(groupNumbers(nodes, groups)),
    heal: () => cluster.partition(nodes.map(() => 0)),
    advanceTime: (ms) => cluster.advanceTime(ms),
    stop: () => cluster.stop(),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

function groupNumbers(nodes: readonly Node[], groups: readonly (readonly Node[])[]): number[] {
  const listed = groups.flat();
  if (!groups.every(Array.isArray) || !listed.every((node) => nodes.includes(node)))
    throw new TypeError("partition() takes arrays of this cluster's nodes, as in partition([nodes[0]])");
  if (new Set(listed).size < listed.length) throw new TypeError('partition() was given a node twice');
  const numbers = nodes.map((node) => groups.findIndex((group) => group.includes(node)));
  if (new Set(numbers).size < 2) throw new TypeError('partition() needs nodes on at least two sides');
  return numbers;
}
