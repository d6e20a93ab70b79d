/**
 * Measures the CPU cost of transactions on five real nodes. Keys are chosen so that each node has one role: the origin
 * node serves the clients and stores none of the keys, a leader and two replicas store them, and the fifth node is
 * idle.
 */

import { MAIN_THREAD, threadTimes } from '../bench/profile/threads.js';
import { RequestPipe, requestOf } from '../harness/load/request-pipe.js';
import { ownersOf } from '../harness/processes/key-owners.js';
import type { Cluster } from '../harness/processes/launcher.js';
import { pause, waitUntil } from '../harness/processes/wait.js';
import { SeededRandom } from '../harness/seeded-random.js';
import { startCluster } from './cluster.js';
import type { ServiceTimes } from './service-times.js';

const NODES = 5;
const QUORUM = { n: 3, r: 2, w: 2 };
const CONNECTIONS = 50;
const REPLY_TIMEOUT_MS = 30_000;
const KEYS_PER_TAG = 10_000;
const VALUE = 'x'.repeat(100);
const MANY = 16;
/** The transaction kinds are interleaved over several rounds, so that background noise affects all of them equally. */
const ROUNDS = 4;
/** Request tags, passed back with each reply: `LAST` for `EXEC`, `OTHER` for the rest of the transaction. */
const [LAST, OTHER] = [1, 0];

/** A hash tag and the ports of its replicas, leader first. */
interface Tag {
  readonly tag: string;
  readonly ports: readonly number[];
}

/** One kind of transaction and its measurements. */
class Kind {
  transactions = 0;
  seconds = 0;
  /** CPU time of each node's main thread in µs, by port. */
  readonly us = new Map<number, number>();

  constructor(
    readonly tags: readonly Tag[],
    readonly keysPerTag: number,
  ) {}

  /** Returns the node's CPU time per transaction in µs, excluding its idle usage. */
  costOf(port: number, idleUsPerSecond: number): number {
    return ((this.us.get(port) ?? 0) - idleUsPerSecond * this.seconds) / this.transactions;
  }
}

/** @param seconds measurement time per transaction kind, and also the total warm-up time */
export async function measureTimes(seconds: number): Promise<ServiceTimes> {
  // With neighbour placement, the origin node would replicate all the keys that its two neighbours lead.
  const cluster = await startCluster(NODES, QUORUM, ['--durability', 'buffer', '--placement', 'scattered']);
  const [origin = 0, ...others] = cluster.ports;
  const tags = await tagsOf(origin, others);
  const one = new Kind(tags.slice(0, 1), 1);
  const many = new Kind(tags.slice(0, 1), MANY);
  const multiLeader = new Kind(tags, 1);
  const kinds = [one, many, multiLeader];
  const load = await Load.begin(origin, one);
  const run = async (kind: Kind, forSeconds: number): Promise<void> => {
    load.kind = kind;
    const [transactions, before, beganMs] = [load.completed, mainThreads(cluster), performance.now()];
    await pause(forSeconds * 1_000);
    await waitUntil('a transaction', REPLY_TIMEOUT_MS, () => load.completed > transactions || 'none has completed');
    kind.transactions += load.completed - transactions;
    kind.seconds += (performance.now() - beganMs) / 1_000;
    for (const [port, us] of mainThreads(cluster)) {
      kind.us.set(port, (kind.us.get(port) ?? 0) + us - (before.get(port) ?? 0));
    }
  };
  // Warm up V8's JIT compiler.
  for (const kind of kinds) await run(new Kind(kind.tags, kind.keysPerTag), seconds / kinds.length);
  for (let round = 0; round < ROUNDS; round++) for (const kind of kinds) await run(kind, seconds / ROUNDS);
  load.end();
  await cluster.stop();
  return timesFrom(origin, others, one, many, multiLeader);
}

/**
 * Derives service times from three transaction kinds: a single key (`one`), many keys with the same leader (`many`),
 * and one key led by each node in `others` (`multiLeader`).
 */
function timesFrom(origin: number, others: readonly number[], one: Kind, many: Kind, multiLeader: Kind): ServiceTimes {
  const [leader = 0, ...replicas] = one.tags[0]?.ports ?? [];
  const idle = others.find((port) => port !== leader && !replicas.includes(port)) ?? 0;
  const idleUs = ((one.us.get(idle) ?? 0) + (many.us.get(idle) ?? 0)) / (one.seconds + many.seconds);
  const costs = (kind: Kind, ports: readonly number[]): number =>
    ports.reduce((sum, port) => sum + kind.costOf(port, idleUs), 0) / ports.length;
  /** Splits a cost into a fixed part and a per-key part. */
  const split = (ports: readonly number[]): { part: number; key: number } => {
    const [ofOne, ofMany] = [costs(one, ports), costs(many, ports)];
    const key = Math.max(0, (ofMany - ofOne) / (MANY - 1));
    return { part: Math.max(0, ofOne - key), key };
  };
  const [client, leaderCost, replica] = [split([origin]), split([leader]), split(replicas)];
  const leaders = multiLeader.tags.length;
  const originPerLeader = Math.max(
    0,
    (costs(multiLeader, [origin]) - costs(one, [origin])) / (leaders - 1) - client.key,
  );
  // In a multi-leader transaction, each node acts as leader once and, on average, as replica twice.
  const commitCost = leaderCost.part + leaderCost.key + replicas.length * (replica.part + replica.key);
  return {
    origin: { transaction: Math.max(0, client.part - originPerLeader), key: client.key, leader: originPerLeader },
    leader: { ...leaderCost, unlock: Math.max(0, costs(multiLeader, others) - commitCost) },
    replica,
  };
}

/** Finds, for each node in `others`, a hash tag that it leads and that the origin node does not replicate. */
async function tagsOf(origin: number, others: readonly number[]): Promise<Tag[]> {
  const tags = new Map<number, Tag>();
  for (let at = 0; at < KEYS_PER_TAG && tags.size < others.length; at++) {
    const [{ ports }] = await ownersOf(origin, [`{${at}}`]);
    const [leader] = ports;
    if (leader !== undefined && !ports.includes(origin) && !tags.has(leader))
      tags.set(leader, { tag: `{${at}}`, ports });
  }
  if (tags.size < others.length) throw new Error('a node leads only keys that the origin node also replicates');
  return [...tags.values()];
}

function mainThreads({ nodes }: Cluster): ReadonlyMap<number, number> {
  return new Map(nodes.map(({ port, pid = 0 }) => [port, threadTimes(pid).get(MAIN_THREAD) ?? 0]));
}

/** Closed-loop clients that send transactions back to back. */
class Load {
  completed = 0;
  #isStopped = false;
  #pipes: readonly RequestPipe[] = [];
  readonly #random = new SeededRandom(1);

  private constructor(public kind: Kind) {}

  static async begin(port: number, kind: Kind): Promise<Load> {
    const load = new Load(kind);
    const onReply = (pipe: RequestPipe, which: number, isError: boolean, reason?: string): void => {
      if (load.#isStopped) return;
      if (isError) throw new Error(`a transaction was refused: ${reason}`);
      if (which === OTHER) return;
      load.completed++;
      load.#send(pipe);
    };
    load.#pipes = await Promise.all(Array.from({ length: CONNECTIONS }, () => RequestPipe.connect(port, onReply)));
    for (const pipe of load.#pipes) load.#send(pipe);
    return load;
  }

  end(): void {
    this.#isStopped = true;
    for (const pipe of this.#pipes) pipe.close();
  }

  #send(pipe: RequestPipe): void {
    const { tags, keysPerTag } = this.kind;
    pipe.send(requestOf('MULTI'), OTHER);
    for (const { tag } of tags) {
      const first = this.#random.below(KEYS_PER_TAG);
      for (let at = 0; at < keysPerTag; at++) pipe.send(requestOf('SET', `${tag}${first + at}`, VALUE), OTHER);
    }
    pipe.send(requestOf('EXEC'), LAST);
    pipe.flush();
  }
}
