/** Runs a local cluster for `npm start`, with the nodes as child processes, until it receives a stop signal. */

import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { HELP, orUsage } from '../harness/processes/command-line.js';
import {
  CONSOLE_PORT_OFFSET,
  joiningNode,
  localNode,
  localNodes,
  type NodePorts,
  PEER_PORT_OFFSET,
} from '../harness/processes/local-nodes.js';
import { type ExitStatus, exitText, type NodeProcess } from '../harness/processes/node-process.js';
import { freePorts, listenError } from '../harness/processes/ports.js';
import { type ClusterPlan, linkSites, SITE_NAMES, SITE_PORT_STEP, sitePlans, sitesWelcome } from './local-sites.js';

const READY_MS = 120_000;
const STOP_MS = 30_000;
const NODES_MAX = 16;
const PORT_MAX = 65_535;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const USAGE = `Usage: npm start -- [--nodes N] [--sites S] [--base-port P] [--dir D] [--durability buffer|log|fsync-one|fsync] [--strict yes|no]
  --nodes N        number of nodes (3)
  --sites S        runs S linked clusters of N nodes each. Each site's ports add 100, and link ports add 2000 (1)
  --base-port P    client port of the first node; the others count up. Console ports add 1000, peer ports 10000 (7001)
  --dir D          directory for data, logs and the cluster secret (./data)
  --durability X   the durability option of every node (log)
  --strict yes     all keys behave as on a single Redis that loses nothing, and are unavailable without a majority (no)`;

/** Parses the command line. Returns an error message if it is invalid. */
function readOptions(argv: readonly string[]): readonly ClusterPlan[] | string {
  const parsed = parse(argv);
  if (typeof parsed === 'string') return parsed;
  const count = Number(parsed.nodes);
  const basePort = Number(parsed['base-port']);
  const sites = Number(parsed.sites);
  if (!Number.isInteger(sites) || sites < 1 || sites > SITE_NAMES.length)
    return `--sites: expected 1 to ${SITE_NAMES.length}`;
  const basePortMax = PORT_MAX - PEER_PORT_OFFSET - NODES_MAX - (sites - 1) * SITE_PORT_STEP;
  if (!Number.isInteger(count) || count < 1 || count > NODES_MAX) return `--nodes: expected 1 to ${NODES_MAX}`;
  if (!Number.isInteger(basePort) || basePort < 1 || basePort > basePortMax)
    return `--base-port: expected 1 to ${basePortMax}`;
  const ports = Array.from({ length: count }, (_, index) => portsFrom(basePort + index));
  const plan = { ports, dir: parsed.dir, nodeArgs: ['--durability', parsed.durability, '--strict', parsed.strict] };
  return sites === 1 ? [plan] : sitePlans(plan, sites);
}

function portsFrom(port: number): NodePorts {
  return { port, peerPort: port + PEER_PORT_OFFSET };
}

/** Assigns the console port. If the default port is in use, picks a free one instead of failing. */
async function withConsole(ports: NodePorts): Promise<NodePorts> {
  const defaultPort = ports.port + CONSOLE_PORT_OFFSET;
  const [consolePort] = (await listenError(defaultPort)) === undefined ? [defaultPort] : await freePorts(1);
  return { ...ports, consolePort };
}

/** A single node grows as the seed of the others, because its flushes or indexes keep it from being a founder. */
function nodesOf({ dir, ports, nodeArgs }: ClusterPlan): NodeProcess[] {
  const [first, ...others] = ports;
  const hasRun = ({ port }: NodePorts): boolean => existsSync(join(dir, `${port}`));
  if (!hasRun(first) || others.some(hasRun)) return localNodes(dir, ports, nodeArgs);
  return [localNode(dir, first, nodeArgs), ...others.map((other) => joiningNode(dir, other, [first], nodeArgs))];
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        nodes: { type: 'string', default: '3' },
        sites: { type: 'string', default: '1' },
        'base-port': { type: 'string', default: '7001' },
        dir: { type: 'string', default: './data' },
        durability: { type: 'string', default: 'log' },
        strict: { type: 'string', default: 'no' },
      },
    }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Starts the nodes, reports when one exits, and stops them all on shutdown. */
class Supervisor {
  readonly #nodes: readonly NodeProcess[];
  #started = false;
  #stopping: Promise<void> | undefined;

  constructor(nodes: readonly NodeProcess[]) {
    this.#nodes = nodes;
  }

  async start(peerCount: number): Promise<void> {
    for (const node of this.#nodes) {
      void node.launch().then((end) => {
        if (!this.#started || this.#stopping !== undefined) return;
        if (end.code === 0) this.#reportStop(node);
        else this.#reportCrash(node, exitText(end));
        this.#reportIfAllExited();
      });
    }
    await Promise.all(this.#nodes.map((node) => node.ready(peerCount, READY_MS)));
    this.#started = true;
  }

  get isStopping(): boolean {
    return this.#stopping !== undefined;
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #stopAll(): Promise<void> {
    console.log('\nStopping …');
    const onTimeout = (node: NodeProcess): void =>
      console.error(`Node ${node.port} did not stop within ${STOP_MS / 1000} s and is killed.`);
    const ends = await Promise.all(this.#nodes.map((node) => node.stop(STOP_MS, () => onTimeout(node))));
    const bad = this.#nodes.filter((_, index) => !exitedCleanly(ends[index]));
    for (const node of bad)
      console.error(`Node ${node.port} did not exit cleanly; its log ends with:\n${node.logTail()}`);
    if (bad.length > 0) process.exitCode = 1;
    else if (!(await this.#reportStillRunning())) console.log('All nodes have stopped.');
  }

  /**
   * Reports nodes that exited earlier, were restarted manually and are still running. Returns whether there are any.
   */
  async #reportStillRunning(): Promise<boolean> {
    const errors = await Promise.all(this.#nodes.map(({ port }) => listenError(port)));
    const left = this.#nodes.filter((_, index) => errors[index] === 'EADDRINUSE');
    for (const { port } of left)
      console.log(
        `Node ${port} was restarted manually and is still running: \`redis-cli -p ${port} SHUTDOWN\` stops it.`,
      );
    return left.length > 0;
  }

  #reportCrash(node: NodeProcess, how: string): void {
    console.error(`\nNode ${node.port} has exited (${how}). ${node.start.logPath} ends with:\n${node.logTail()}\n`);
    console.error(`To restart it, run this in another terminal (Ctrl-C here will not stop it):`);
    console.error(`  ${node.commandLine(process.cwd())}\n`);
  }

  /** Reports a clean exit: the node left the cluster or was shut down on request. */
  #reportStop(node: NodeProcess): void {
    console.error(
      `\nNode ${node.port} has stopped, as requested. Unless it has left the cluster, you can restart it with`,
    );
    console.error(`  ${node.commandLine(process.cwd())}\n`);
  }

  #reportIfAllExited(): void {
    if (this.#nodes.every(({ pid }) => pid === undefined)) {
      console.error('All nodes that this command started have exited.');
      process.exitCode = 1;
    }
  }
}

/** Death by SIGTERM counts as clean, because a node that is still starting may not have installed its handler yet. */
function exitedCleanly(end: ExitStatus | undefined): boolean {
  return end === undefined || end.code === 0 || end.signal === 'SIGTERM';
}

function welcome(nodes: readonly NodeProcess[], dir: string, consolePort: number | undefined, joining: string): string {
  const relativeDir = relative('.', dir) || '.';
  const shown = relativeDir.startsWith('..') ? resolve(dir) : relativeDir;
  const [first] = nodes;
  const rows = nodes.map((node) => `  127.0.0.1:${node.port}   process ${node.pid}, log ${node.start.logPath}`);
  const startNodes = nodes.map(({ port }) => `{ port: ${port} }`).join(', ');
  return `${nodes.length === 1 ? 'One node is' : `${nodes.length} nodes are`} ready:
${rows.join('\n')}

  http://127.0.0.1:${consolePort}                  web console
  redis-cli -p ${first?.port}                      every node accepts every command
  redis-benchmark -p ${first?.port} -t set,get -r 100000
  new Redis(${first?.port})                        ioredis, one node
  new Redis.Cluster([${startNodes}])
  npx cartwheel status -p ${first?.port} --watch   nodes, health and data transfers

To add a node, run this from the same folder in another terminal:
  ${joining}
To remove a node after transferring its data:  redis-cli -p PORT DYNAMO LEAVE

Data is stored in ${shown}. Ctrl-C stops the cluster.`;
}

/** Returns the shell command that adds a node on the next port. */
async function joiningCommand({ dir, ports, nodeArgs }: ClusterPlan): Promise<string> {
  const last = Math.max(...ports.map(({ port }) => port));
  return joiningNode(dir, await withConsole(portsFrom(last + 1)), ports, nodeArgs).commandLine(process.cwd());
}

/** Start of Linux's port range for outgoing connections (`ip_local_port_range`). */
const EPHEMERAL_PORT_MIN = 32768;

async function main(): Promise<void> {
  const plans = orUsage(readOptions(process.argv.slice(2)), USAGE);
  if (plans === undefined) return;
  for (const ports of plans.flatMap((plan) => plan.ports)) {
    for (const port of [ports.port, ports.peerPort, ports.linkPort ?? []].flat()) {
      const errorCode = await listenError(port);
      if (errorCode === undefined) continue;
      const reason =
        errorCode === 'EADDRINUSE'
          ? `is in use by another program${port >= EPHEMERAL_PORT_MIN ? ', or by an outgoing connection (the system uses ports from 32768 up for those)' : ''}. If that is a node that you have started by hand, \`redis-cli -p ${ports.port} SHUTDOWN\` stops it`
          : `cannot be listened on (${errorCode})`;
      console.error(`Port ${port} on 127.0.0.1 ${reason}. Or choose other ports: npm start -- --base-port 7101`);
      process.exitCode = 1;
      return;
    }
  }
  const clusters = await Promise.all(
    plans.map(async (plan) => {
      const ports = await Promise.all(plan.ports.map(withConsole));
      return { ...plan, ports, nodes: nodesOf({ ...plan, ports }) };
    }),
  );
  const [first] = clusters;
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const supervisor = new Supervisor(nodes);
  for (const signal of STOP_SIGNALS) process.on(signal, () => void supervisor.stop());
  console.log(`Starting ${nodes.length === 1 ? 'a node' : `${nodes.length} nodes`} …`);
  try {
    await supervisor.start(first.nodes.length - 1);
    if (clusters.length > 1) console.log(sitesWelcome(clusters, await linkSites(clusters)));
    else console.log(welcome(nodes, first.dir, first.ports[0]?.consolePort, await joiningCommand(first)));
  } catch (error) {
    if (supervisor.isStopping) return;
    console.error(error instanceof Error ? error.message : error);
    await supervisor.stop();
    process.exitCode = 1;
  }
}

await main();
