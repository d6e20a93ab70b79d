/**
 * Fuzzes real nodes with hostile clients while well-behaved clients keep working, then checks the health of the nodes.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { pause, waitUntil } from '../../scripts/harness/processes/wait.js';
import { DEFAULT_PEER_TIMEOUT, TestCluster } from '../integration/processes.js';
import { Prng } from '../simulation/world/prng.js';
import { Attackers, type AttackPlan } from './attackers.js';
import type { Cluster } from './hostile-peer.js';
import { peerAttacks } from './peer-attacks.js';
import { descriptorsOf, logBytes, memoryOf } from './process-stats.js';
import { respAttacks } from './resp-attacks.js';
import type { SteadyStats } from './steady-client.js';
import { SteadyThread } from './steady-thread.js';
import { type VerifierReport, VerifyingClient } from './verifying-client.js';

/** Which port is attacked. */
export type AttackedPort = 'resp' | 'peer';

export interface CampaignOptions extends AttackPlan {
  readonly port: AttackedPort;
  /** Runs only attacks whose name contains this string. */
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
 * A well-behaved client's latencies on one server: before the attacks, in their first seconds (when much code is still
 * cold), and during the rest.
 */
export interface PhaseLatencies {
  readonly before: SteadyStats;
  readonly first: SteadyStats;
  readonly rest: SteadyStats;
}

export interface CampaignReport {
  readonly attacks: ReadonlyMap<string, number>;
  readonly verifiers: readonly VerifierReport[];
  readonly nodes: readonly NodeReport[];
  readonly steady: readonly PhaseLatencies[];
  /** The failures observed. Empty if the campaign passed. */
  readonly failures: readonly string[];
}

const NODES = 2;
const PARTITIONS = 64;
const MB = 1024 * 1024;
const NODE_ARGS = ['--partitions', `${PARTITIONS}`, '--maxmemory', '64mb', '--durability', 'buffer'];
const PEER_PORT_ARG = '--peer-port';
const CLUSTER_NAME = 'cartwheel';
const RECOVERY_TIMEOUT_MS = 120_000;
const WARM_UP_MS = 1_000;
/** How long the steady clients run before the attacks begin. */
const BASELINE_MS = 10_000;
const FIRST_PHASE_MS = 5_000;
/** How many more file descriptors a node may have than before. The store opens files as it grows. */
const EXTRA_DESCRIPTORS_MAX = 60;
/** Log size limit for a node under attack: a fixed allowance plus a rate per second. */
const LOG_BYTES_BASE = 64 * 1024;
const LOG_BYTES_PER_SECOND = 4 * 1024;
/** Three times the 64 MiB cache, plus 120 MiB, plus the in-flight data that the client limits allow. */
const RSS_MAX = 1500 * MB;

/** Starts the cluster to be fuzzed. */
export function startTargets(): Promise<TestCluster> {
  return TestCluster.start({ nodeCount: NODES, args: [...DEFAULT_PEER_TIMEOUT, ...NODE_ARGS] });
}

/** Fuzzes for the given duration, then runs the checks. Rejects only if the nodes fail to start. */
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
  readonly #failures: string[] = [];

  constructor(cluster: TestCluster, options: CampaignOptions) {
    this.#cluster = cluster;
    this.#options = options;
    const secret = readFileSync(join(cluster.dir, 'cluster-secret'), 'utf8').trim();
    const clusterAt = (port: number): Cluster => ({
      port,
      secret,
      clusterName: CLUSTER_NAME,
      partitionCount: PARTITIONS,
    });
    const all = options.port === 'resp' ? respAttacks : peerAttacks(clusterAt);
    const attacks = all.filter(({ name }) => name.includes(options.only ?? ''));
    const ports = cluster.nodes.map((node) => (options.port === 'resp' ? node.port : peerPortOf(node)));
    this.#attackers = new Attackers(options, attacks, ports, (text) => this.#fail(text));
  }

  async run(): Promise<CampaignReport> {
    const nodes = this.#cluster.nodes;
    for (const node of nodes) {
      void node.ended().then(() => {
        if (!this.#attackers.isOver)
          this.#fail(`node ${node.port} died:\n${node.logTail(30)}\nrecent attacks: ${this.#attackers.recent}`);
        this.#attackers.isOver = true;
      });
    }
    const prng = new Prng(this.#options.seed);
    const verifiers = await Promise.all(
      nodes.map((node, index) => VerifyingClient.open(node.port, prng.fork(), `guard${index}`)),
    );
    const watched = verifiers.map((verifier) => verifier.run());
    let vitalsBefore: readonly Vitals[] = [];
    let startMs = 0;
    const reporting = setInterval(() => this.#reportProgress(verifiers), 1000);
    const steady = await measureLatencies(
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
    if (alive) await this.#awaitRecovery(vitalsBefore);
    for (const verifier of verifiers) verifier.stop();
    await Promise.all(watched);
    for (const { report } of verifiers.map((verifier) => verifier))
      for (const failure of report.failures) this.#fail(failure);
    const reports = alive ? nodes.map((node, index) => nodeReport(node, vitalsBefore[index])) : [];
    for (const report of reports) this.#checkResources(report, performance.now() - startMs);
    return {
      attacks: this.#attackers.counts,
      verifiers: verifiers.map(({ report }) => report),
      nodes: reports,
      steady,
      failures: this.#failures,
    };
  }

  /** Waits until the nodes have freed what the attackers used. */
  async #awaitRecovery(before: readonly Vitals[]): Promise<void> {
    await waitUntil('the nodes release their file descriptors', RECOVERY_TIMEOUT_MS, () => {
      const more = this.#cluster.nodes.map(
        (node, index) => vitalsOf(node).descriptors - (before[index]?.descriptors ?? 0),
      );
      return more.every((count) => count <= EXTRA_DESCRIPTORS_MAX) || `they have ${more.join(' and ')} more`;
    }).catch((error: unknown) => this.#fail(String(error)));
  }

  /**
   * `tookMs` is the actual duration. It can far exceed the planned one on a busy machine, because started attacks run
   * to completion.
   */
  #checkResources(report: NodeReport, tookMs: number): void {
    if (report.rssPeak > RSS_MAX) this.#fail(`a node used ${Math.round(report.rssPeak / MB)} MiB`);
    const logMax = LOG_BYTES_BASE + (tookMs / 1000) * LOG_BYTES_PER_SECOND;
    if (report.logBytes > logMax) this.#fail(`a node logged ${report.logBytes} bytes; the limit is ${logMax}`);
  }

  #reportProgress(verifiers: readonly VerifyingClient[]): void {
    const rssBytes = this.#cluster.nodes.map((node) => (node.pid === undefined ? 0 : memoryOf(node.pid).rss));
    const answered = verifiers.reduce((sum, { report }) => sum + report.answered, 0);
    this.#options.onProgress?.({ attacks: this.#attackers.count, answered, rssBytes });
  }

  #fail(text: string): void {
    this.#failures.push(text);
  }
}

/** Measures the latency of well-behaved clients on `ports`, first as a baseline and then while `attack` runs. */
export async function measureLatencies(
  ports: readonly number[],
  baselineMs: number,
  attack: () => Promise<void>,
): Promise<readonly PhaseLatencies[]> {
  const steady = await SteadyThread.open(ports);
  await pause(WARM_UP_MS);
  await steady.take();
  await pause(Math.min(BASELINE_MS, baselineMs));
  const before = await steady.take();
  const attacked = attack();
  await pause(FIRST_PHASE_MS);
  const first = await steady.take();
  await attacked;
  const rest = await steady.take();
  await steady.stop();
  return ports.map((_, at) => ({
    before: requireStats(before[at]),
    first: requireStats(first[at]),
    rest: requireStats(rest[at]),
  }));
}

function requireStats(stats: SteadyStats | undefined): SteadyStats {
  if (stats === undefined) throw new RangeError('a steady client reported no stats');
  return stats;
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
