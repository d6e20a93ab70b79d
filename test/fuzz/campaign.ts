/** Attacks real nodes with hostile clients, beside clients that behave, and judges the nodes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster, WATCHFUL } from '../integration/processes.js';
import { Prng } from '../simulation/prng.js';
import { Attackers, type AttackPlan } from './attackers.js';
import { Guard, type GuardReport } from './guard.js';
import type { Cluster } from './hostile-peer.js';
import { peerAttacks } from './peer-attacks.js';
import { respAttacks } from './resp-attacks.js';
import type { SteadyFigures } from './steady-client.js';
import { SteadyThread } from './steady-thread.js';
import { descriptorsOf, logBytes, memoryOf } from './vitals.js';

/** Which port is attacked. */
export type AttackedPort = 'resp' | 'peer';

export interface CampaignOptions extends AttackPlan {
  readonly port: AttackedPort;
  /** Only attacks of which the name has this in it. */
  readonly only?: string;
  /** Called about once a second. */
  readonly onProgress?: (progress: Progress) => void;
}

export interface Progress {
  readonly attacks: number;
  readonly answered: number;
  readonly rssBytes: readonly number[];
}

/** The resources that a node used. */
export interface NodeReport {
  readonly rssBefore: number;
  readonly rssPeak: number;
  readonly rssAfter: number;
  readonly descriptorsBefore: number;
  readonly descriptorsAfter: number;
  readonly logBytes: number;
}

/**
 * What a well-behaved client saw of one server: before the attacks, in their first seconds, when much code runs for the
 * first time, and afterwards.
 */
export interface Beside {
  readonly before: SteadyFigures;
  readonly first: SteadyFigures;
  readonly rest: SteadyFigures;
}

export interface CampaignReport {
  readonly attacks: ReadonlyMap<string, number>;
  readonly guards: readonly GuardReport[];
  readonly nodes: readonly NodeReport[];
  readonly steady: readonly Beside[];
  /** What must not happen. Empty: everything is all right. */
  readonly faults: readonly string[];
}

const NODES = 2;
const PARTITIONS = 64;
const MB = 1024 * 1024;
const NODE_ARGS = ['--partitions', `${PARTITIONS}`, '--maxmemory', '64mb', '--durability', 'buffer'];
const PEER_PORT_ARG = '--peer-port';
const CLUSTER_NAME = 'cartwheel';
const CALM_MS = 120_000;
const SETTLE_MS = 1_000;
/** How long the steady clients run before the attacks begin. */
const CALM_SEEN_MS = 10_000;
const FIRST_SEEN_MS = 5_000;
/** How many more file descriptors a node may have than before. The store opens files as it grows. */
const DESCRIPTORS_MORE_MAX = 60;
/**
 * The most that a node may write to its log: some lines at the start, and some for each second, however long it is
 * attacked.
 */
const LOG_BYTES_BASE = 64 * 1024;
const LOG_BYTES_A_SECOND = 4 * 1024;
/** The cache of 64 MiB times three, 120 MiB besides, and what the limits of clients let them have under way. */
const RSS_MAX = 1500 * MB;

/** The nodes that a campaign attacks. */
export function startTargets(): Promise<TestCluster> {
  return TestCluster.start({ nodeCount: NODES, args: [...WATCHFUL, ...NODE_ARGS] });
}

/** Attacks until the time is over, then checks everything. Rejects only if the nodes do not start. */
export async function runCampaign(options: CampaignOptions): Promise<CampaignReport> {
  const cluster = await startTargets();
  try {
    return await new Campaign(cluster, options).run();
  } finally {
    await cluster.close();
  }
}

/** The command that repeats this campaign. */
export function replayCommand({ seed, port, durationMs, only = '' }: CampaignOptions): string {
  const minutes = Math.max(0.1, Math.round((durationMs / 60_000) * 100) / 100);
  const named = only === '' ? '' : ` --only '${only}'`;
  return `npm run fuzz -- --seed ${seed} --port ${port} --minutes ${minutes}${named}`;
}

class Campaign {
  readonly #cluster: TestCluster;
  readonly #options: CampaignOptions;
  readonly #attackers: Attackers;
  readonly #faults: string[] = [];

  constructor(cluster: TestCluster, options: CampaignOptions) {
    this.#cluster = cluster;
    this.#options = options;
    const secret = readFileSync(join(cluster.folder, 'cluster-secret'), 'utf8').trim();
    const clusterAt = (port: number): Cluster => ({
      port,
      secret,
      clusterName: CLUSTER_NAME,
      partitionCount: PARTITIONS,
    });
    const all = options.port === 'resp' ? respAttacks : peerAttacks(clusterAt);
    const attacks = all.filter(({ name }) => name.includes(options.only ?? ''));
    const ports = cluster.nodes.map((node) => (options.port === 'resp' ? node.port : peerPortOf(node)));
    this.#attackers = new Attackers(options, attacks, ports, (text) => this.#fault(text));
  }

  async run(): Promise<CampaignReport> {
    const nodes = this.#cluster.nodes;
    for (const node of nodes) {
      void node.ended().then(() => {
        if (!this.#attackers.isOver)
          this.#fault(`node ${node.port} died:\n${node.logTail(30)}\nlately: ${this.#attackers.recent}`);
        this.#attackers.isOver = true;
      });
    }
    const prng = new Prng(this.#options.seed);
    const guards = await Promise.all(nodes.map((node, index) => Guard.open(node.port, prng.fork(), `guard${index}`)));
    const watched = guards.map((guard) => guard.run());
    let vitalsBefore: readonly Vitals[] = [];
    let startMs = 0;
    const reporting = setInterval(() => this.#tell(guards), 1000);
    const steady = await seenBeside(
      nodes.map(({ port }) => port),
      this.#options.durationMs,
      () => {
        vitalsBefore = nodes.map((node) => vitalsOf(node));
        startMs = performance.now();
        return this.#attackers.run();
      },
    );
    clearInterval(reporting);
    const alive = nodes.every((node) => node.pid !== undefined);
    if (alive) await this.#calm(vitalsBefore);
    for (const guard of guards) guard.stop();
    await Promise.all(watched);
    for (const { report } of guards.map((guard) => guard)) for (const fault of report.faults) this.#fault(fault);
    const reports = alive ? nodes.map((node, index) => nodeReport(node, vitalsBefore[index])) : [];
    for (const report of reports) this.#judge(report, performance.now() - startMs);
    return {
      attacks: this.#attackers.counts,
      guards: guards.map(({ report }) => report),
      nodes: reports,
      steady,
      faults: this.#faults,
    };
  }

  /** Waits until the nodes have freed what the attackers used. */
  async #calm(before: readonly Vitals[]): Promise<void> {
    await waitUntil('the nodes give their descriptors back', CALM_MS, () => {
      const more = this.#cluster.nodes.map(
        (node, index) => vitalsOf(node).descriptors - (before[index]?.descriptors ?? 0),
      );
      return more.every((count) => count <= DESCRIPTORS_MORE_MAX) || `they have ${more.join(' and ')} more`;
    }).catch((error: unknown) => this.#fault(String(error)));
  }

  /** `tookMs`: attacks that have begun run to their end, which takes long on a busy machine. */
  #judge(report: NodeReport, tookMs: number): void {
    if (report.rssPeak > RSS_MAX) this.#fault(`a node took ${Math.round(report.rssPeak / MB)} MiB`);
    const logMax = LOG_BYTES_BASE + (tookMs / 1000) * LOG_BYTES_A_SECOND;
    if (report.logBytes > logMax) this.#fault(`a node logged ${report.logBytes} bytes; at most ${logMax} are in order`);
  }

  #tell(guards: readonly Guard[]): void {
    const rssBytes = this.#cluster.nodes.map((node) => (node.pid === undefined ? 0 : memoryOf(node.pid).rss));
    const answered = guards.reduce((sum, { report }) => sum + report.answered, 0);
    this.#options.onProgress?.({ attacks: this.#attackers.count, answered, rssBytes });
  }

  #fault(text: string): void {
    this.#faults.push(text);
  }
}

/** Runs well-behaved clients at `ports`: for some seconds alone, then while `attack` runs. */
export async function seenBeside(
  ports: readonly number[],
  calmMs: number,
  attack: () => Promise<void>,
): Promise<readonly Beside[]> {
  const steady = await SteadyThread.open(ports);
  await pause(SETTLE_MS);
  await steady.take();
  await pause(Math.min(CALM_SEEN_MS, calmMs));
  const before = await steady.take();
  const attacked = attack();
  await pause(FIRST_SEEN_MS);
  const first = await steady.take();
  await attacked;
  const rest = await steady.take();
  await steady.stop();
  return ports.map((_, at) => ({ before: seen(before[at]), first: seen(first[at]), rest: seen(rest[at]) }));
}

function seen(figures: SteadyFigures | undefined): SteadyFigures {
  if (figures === undefined) throw new RangeError('a steady client tells nothing');
  return figures;
}

interface Vitals {
  readonly rss: number;
  readonly rssPeak: number;
  readonly descriptors: number;
}

function vitalsOf({ pid }: NodeProcess): Vitals {
  if (pid === undefined) return { rss: 0, rssPeak: 0, descriptors: 0 };
  const { rss, peakRss } = memoryOf(pid);
  return { rss, rssPeak: peakRss, descriptors: descriptorsOf(pid) };
}

function nodeReport(node: NodeProcess, before: Vitals | undefined): NodeReport {
  const after = vitalsOf(node);
  return {
    rssBefore: before?.rss ?? 0,
    rssPeak: after.rssPeak,
    rssAfter: after.rss,
    descriptorsBefore: before?.descriptors ?? 0,
    descriptorsAfter: after.descriptors,
    logBytes: logBytes(node.start.logPath),
  };
}

function peerPortOf({ start: { args } }: NodeProcess): number {
  return Number(args[args.indexOf(PEER_PORT_ARG) + 1]);
}
