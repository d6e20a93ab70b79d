/**
 * Measures what transactions cost nodes, on five real ones. The keys are chosen so that each node has one role: the clients ask
 * one that holds none of them, a lead and two replicas hold them, and the fifth node only stands by.
 */
import slotOfKey from 'cluster-key-slot';
import { RequestPipe, requestOf } from '../bench/background/request-pipe.js';
import { MAIN_THREAD, threadTimes } from '../bench/profile/threads.js';
import { ask } from '../harness/processes/ask.js';
import { pause, waitUntil } from '../harness/processes/wait.js';
import { type Ground, MeasuredCluster } from './cluster.js';
import { Dice } from './requests.js';
import type { ServiceTimes } from './service-times.js';

const NODES = 5;
const QUORUM = { n: 3, r: 2, w: 2 };
const CONNECTIONS = 50;
const ANSWER_MS = 30_000;
const KEYS_OF_A_TAG = 10_000;
const VALUE = 'x'.repeat(100);
const MANY = 16;
/** The kinds of transactions take turns, so that what else the machine does meets all of them. */
const ROUNDS = 4;
/** What a connection is to tell of the last request of a transaction, and of the others. */
const [LAST, OTHER] = [1, 0];

/** A hash tag, and the ports of the nodes that hold its keys, first the lead. */
interface Tag {
  readonly tag: string;
  readonly ports: readonly number[];
}

/** One kind of transaction, and what came of it. */
class Kind {
  transactions = 0;
  seconds = 0;
  /** Of each node's main thread, by port. */
  readonly us = new Map<number, number>();

  constructor(
    readonly tags: readonly Tag[],
    readonly keysOfEach: number,
  ) {}

  /** µs of this node for each transaction, beyond what it takes without any. */
  costOf(port: number, idleUsASecond: number): number {
    return ((this.us.get(port) ?? 0) - idleUsASecond * this.seconds) / this.transactions;
  }
}

/** @param seconds for each kind of transaction, and as long before anything counts */
export async function measureTimes(ground: Ground, seconds: number): Promise<ServiceTimes> {
  const cluster = await MeasuredCluster.start(ground, 'sinfonia', NODES, QUORUM, ['--durability', 'buffer']);
  const [asked = 0, ...others] = cluster.ports;
  const tags = await tagsOf(asked, others);
  const one = new Kind(tags.slice(0, 1), 1);
  const many = new Kind(tags.slice(0, 1), MANY);
  const apart = new Kind(tags, 1);
  const kinds = [one, many, apart];
  const load = await Load.begin(asked, one);
  const run = async (kind: Kind, forSeconds: number): Promise<void> => {
    load.kind = kind;
    const [transactions, before, beganMs] = [load.ended, mainThreads(cluster), performance.now()];
    await pause(forSeconds * 1_000);
    await waitUntil('a transaction', ANSWER_MS, () => load.ended > transactions || 'none has ended');
    kind.transactions += load.ended - transactions;
    kind.seconds += (performance.now() - beganMs) / 1_000;
    for (const [port, us] of mainThreads(cluster)) {
      kind.us.set(port, (kind.us.get(port) ?? 0) + us - (before.get(port) ?? 0));
    }
  };
  // V8 compiles what runs for the first time.
  for (const kind of kinds) await run(new Kind(kind.tags, kind.keysOfEach), seconds / kinds.length);
  for (let round = 0; round < ROUNDS; round++) for (const kind of kinds) await run(kind, seconds / ROUNDS);
  load.end();
  await cluster.stop();
  return timesFrom(asked, others, one, many, apart);
}

/** `one`: one key; `many`: many keys of the same lead; `apart`: one key of each of the other nodes. */
function timesFrom(asked: number, others: readonly number[], one: Kind, many: Kind, apart: Kind): ServiceTimes {
  const [lead = 0, ...replicas] = one.tags[0]?.ports ?? [];
  const idle = others.find((port) => port !== lead && !replicas.includes(port)) ?? 0;
  const idleUs = ((one.us.get(idle) ?? 0) + (many.us.get(idle) ?? 0)) / (one.seconds + many.seconds);
  const costs = (kind: Kind, ports: readonly number[]): number =>
    ports.reduce((sum, port) => sum + kind.costOf(port, idleUs), 0) / ports.length;
  /** What grows with each key, and the rest. */
  const split = (ports: readonly number[]): { part: number; key: number } => {
    const [ofOne, ofMany] = [costs(one, ports), costs(many, ports)];
    const key = Math.max(0, (ofMany - ofOne) / (MANY - 1));
    return { part: Math.max(0, ofOne - key), key };
  };
  const [client, ofLead, replica] = [split([asked]), split([lead]), split(replicas)];
  const leads = apart.tags.length;
  const askedLead = Math.max(0, (costs(apart, [asked]) - costs(one, [asked])) / (leads - 1) - client.key);
  // There each of the others has the part of one lead, and those of two replicas on average.
  const holding = ofLead.part + ofLead.key + replicas.length * (replica.part + replica.key);
  return {
    asked: { transaction: Math.max(0, client.part - askedLead), key: client.key, lead: askedLead },
    lead: { ...ofLead, letGo: Math.max(0, costs(apart, others) - holding) },
    replica,
  };
}

/** For each of the other nodes a tag that it leads, and whose keys the asked one does not hold. */
async function tagsOf(asked: number, others: readonly number[]): Promise<Tag[]> {
  const ranges = (await ask(asked, 'CLUSTER', 'SLOTS')) as [number, number, ...[string, number][]][];
  const tags = new Map<number, Tag>();
  for (let at = 0; at < KEYS_OF_A_TAG && tags.size < others.length; at++) {
    const slot = slotOfKey(`{${at}}`);
    const [, , ...holders] = ranges.find(([first, last]) => first <= slot && slot <= last) ?? [0, 0];
    const ports = holders.map(([, port]) => port);
    const [lead] = ports;
    if (lead !== undefined && !ports.includes(asked) && !tags.has(lead)) tags.set(lead, { tag: `{${at}}`, ports });
  }
  if (tags.size < others.length) throw new Error('some node leads no keys that the first one does not hold');
  return [...tags.values()];
}

function mainThreads({ nodes }: MeasuredCluster): ReadonlyMap<number, number> {
  return new Map(nodes.map(({ port, pid = 0 }) => [port, threadTimes(pid).get(MAIN_THREAD) ?? 0]));
}

/** Clients that send one transaction after the other. */
class Load {
  ended = 0;
  #isOver = false;
  #pipes: readonly RequestPipe[] = [];
  readonly #dice = new Dice(1);

  private constructor(public kind: Kind) {}

  static async begin(port: number, kind: Kind): Promise<Load> {
    const load = new Load(kind);
    const answered = (pipe: RequestPipe, which: number, isError: boolean, reason?: string): void => {
      if (load.#isOver) return;
      if (isError) throw new Error(`a transaction was refused: ${reason}`);
      if (which === OTHER) return;
      load.ended++;
      load.#send(pipe);
    };
    load.#pipes = await Promise.all(Array.from({ length: CONNECTIONS }, () => RequestPipe.connect(port, answered)));
    for (const pipe of load.#pipes) load.#send(pipe);
    return load;
  }

  end(): void {
    this.#isOver = true;
    for (const pipe of this.#pipes) pipe.close();
  }

  #send(pipe: RequestPipe): void {
    const { tags, keysOfEach } = this.kind;
    pipe.send(requestOf('MULTI'), OTHER);
    for (const { tag } of tags) {
      const first = this.#dice.below(KEYS_OF_A_TAG);
      for (let at = 0; at < keysOfEach; at++) pipe.send(requestOf('SET', `${tag}${first + at}`, VALUE), OTHER);
    }
    pipe.send(requestOf('EXEC'), LAST);
    pipe.flush();
  }
}
