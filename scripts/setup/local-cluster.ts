/** A cluster on this machine, for `npm start`: keeps its nodes as children until it's told to stop. */

import { relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { HELP, orUsage } from '../harness/processes/command-line.js';
import {
  CONSOLE_PORT_OFFSET,
  joiningNode,
  localNodes,
  type NodePorts,
  PEER_PORT_OFFSET,
} from '../harness/processes/local-nodes.js';
import { endText, type NodeProcess, type ProcessEnd } from '../harness/processes/node-process.js';
import { freePorts, portFault } from '../harness/processes/ports.js';

const READY_MS = 120_000;
const STOP_MS = 30_000;
const NODES_MAX = 16;
const PORT_MAX = 65_535;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const USAGE = `Usage: npm start -- [--nodes N] [--base-port P] [--dir D] [--durability buffer|log|fsync-one|fsync] [--strict yes|no]
  --nodes N        how many nodes (3)
  --base-port P    the first node's port for clients; the others follow. Consoles lie 1000 above, peer ports 10000 (7001)
  --dir D          folder for data, logs and the cluster's secret (./data)
  --durability X   as the option of the same name of every node (log)
  --strict yes     all keys behave as on one Redis that loses nothing, and are refused without a majority (no)`;

interface Wishes {
  readonly ports: readonly NodePorts[];
  readonly folder: string;
  readonly nodeArgs: readonly string[];
}

/** Reads the command line; a text says what is wrong with it. */
function readWishes(argv: readonly string[]): Wishes | string {
  const parsed = parse(argv);
  if (typeof parsed === 'string') return parsed;
  const count = Number(parsed.nodes);
  const basePort = Number(parsed['base-port']);
  const basePortMax = PORT_MAX - PEER_PORT_OFFSET - NODES_MAX;
  if (!Number.isInteger(count) || count < 1 || count > NODES_MAX) return `--nodes: expected 1 to ${NODES_MAX}`;
  if (!Number.isInteger(basePort) || basePort < 1 || basePort > basePortMax)
    return `--base-port: expected 1 to ${basePortMax}`;
  const ports = Array.from({ length: count }, (_, index) => portsFrom(basePort + index));
  return { ports, folder: parsed.dir, nodeArgs: ['--durability', parsed.durability, '--strict', parsed.strict] };
}

function portsFrom(port: number): NodePorts {
  return { port, peerPort: port + PEER_PORT_OFFSET };
}

/** A console is no reason not to start: where its port is in use, it gets another. */
async function withConsole(ports: NodePorts): Promise<NodePorts> {
  const usual = ports.port + CONSOLE_PORT_OFFSET;
  const [consolePort] = (await portFault(usual)) === undefined ? [usual] : await freePorts(1);
  return { ...ports, consolePort };
}

function parse(argv: readonly string[]) {
  if (argv.includes(HELP)) return HELP;
  try {
    return parseArgs({
      args: [...argv],
      options: {
        nodes: { type: 'string', default: '3' },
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

/** Keeps the nodes: starts them, tells when one ends, stops them all. */
class Keeper {
  readonly #nodes: readonly NodeProcess[];
  #started = false;
  #stopping: Promise<void> | undefined;

  constructor(nodes: readonly NodeProcess[]) {
    this.#nodes = nodes;
  }

  async start(): Promise<void> {
    for (const node of this.#nodes) {
      void node.launch().then((end) => {
        if (!this.#started || this.#stopping !== undefined) return;
        if (end.code === 0) this.#tellStop(node);
        else this.#tellEnd(node, endText(end));
        this.#tellLast();
      });
    }
    await Promise.all(this.#nodes.map((node) => node.ready(this.#nodes.length - 1, READY_MS)));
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
    const late = (node: NodeProcess): void =>
      console.error(`Node ${node.port} did not stop within ${STOP_MS / 1000} s and is killed.`);
    const ends = await Promise.all(this.#nodes.map((node) => node.stop(STOP_MS, () => late(node))));
    const bad = this.#nodes.filter((_, index) => !endedWell(ends[index]));
    for (const node of bad) console.error(`Node ${node.port} ended badly; its log ends with:\n${node.logTail()}`);
    if (bad.length > 0) process.exitCode = 1;
    else if (!(await this.#tellLeft())) console.log('All nodes have stopped.');
  }

  /** Of the nodes that had ended before, somebody may have brought some back by hand. Answers whether there are any. */
  async #tellLeft(): Promise<boolean> {
    const faults = await Promise.all(this.#nodes.map(({ port }) => portFault(port)));
    const left = this.#nodes.filter((_, index) => faults[index] === 'EADDRINUSE');
    for (const { port } of left)
      console.log(`Node ${port} was brought back by hand, and runs on: \`redis-cli -p ${port} SHUTDOWN\` stops it.`);
    return left.length > 0;
  }

  #tellEnd(node: NodeProcess, how: string): void {
    console.error(`\nNode ${node.port} has ended (${how}). ${node.start.logPath} ends with:\n${node.logTail()}\n`);
    console.error(`To bring it back by hand, from this folder (Ctrl-C here does not stop it then):`);
    console.error(`  ${node.commandLine(process.cwd())}\n`);
  }

  /** It was told to: it has left the cluster, or somebody has stopped it. */
  #tellStop(node: NodeProcess): void {
    console.error(`\nNode ${node.port} has stopped, as it was told. Unless it has left the cluster, it comes back by`);
    console.error(`  ${node.commandLine(process.cwd())}\n`);
  }

  #tellLast(): void {
    if (this.#nodes.every(({ pid }) => pid === undefined)) {
      console.error('All nodes that this command has started have ended.');
      process.exitCode = 1;
    }
  }
}

/** A node that was stopped while it started may not yet handle the signal. */
function endedWell(end: ProcessEnd | undefined): boolean {
  return end === undefined || end.code === 0 || end.signal === 'SIGTERM';
}

function welcome(
  nodes: readonly NodeProcess[],
  folder: string,
  consolePort: number | undefined,
  joining: string,
): string {
  const below = relative('.', folder) || '.';
  const shown = below.startsWith('..') ? resolve(folder) : below;
  const [first] = nodes;
  const rows = nodes.map((node) => `  127.0.0.1:${node.port}   process ${node.pid}, log ${node.start.logPath}`);
  const startNodes = nodes.map(({ port }) => `{ port: ${port} }`).join(', ');
  return `${nodes.length === 1 ? 'One node is' : `${nodes.length} nodes are`} ready:
${rows.join('\n')}

  http://127.0.0.1:${consolePort}                  the console, in a browser
  redis-cli -p ${first?.port}                      any node takes any command
  redis-benchmark -p ${first?.port} -t set,get -r 100000
  new Redis(${first?.port})                        ioredis, one node
  new Redis.Cluster([${startNodes}])
  npx cartwheel status -p ${first?.port} --watch   who is there, and what moves

Another node joins, from this folder in another terminal, by
  ${joining}
and any node hands over what it holds and leaves by  redis-cli -p PORT DYNAMO LEAVE

Data are under ${shown}. Ctrl-C stops the cluster.`;
}

/** What a person types in this folder to add a node behind the others. */
async function joiningCommand({ folder, ports, nodeArgs }: Wishes): Promise<string> {
  const last = Math.max(...ports.map(({ port }) => port));
  return joiningNode(folder, await withConsole(portsFrom(last + 1)), ports, nodeArgs).commandLine(process.cwd());
}

/** From here on Linux takes ports for outgoing connections (`ip_local_port_range`). */
const OUTGOING_PORTS = 32768;

async function main(): Promise<void> {
  const wishes = orUsage(readWishes(process.argv.slice(2)), USAGE);
  if (wishes === undefined) return;
  for (const ports of wishes.ports) {
    for (const port of [ports.port, ports.peerPort]) {
      const fault = await portFault(port);
      if (fault === undefined) continue;
      const reason =
        fault === 'EADDRINUSE'
          ? `is in use by another program${port >= OUTGOING_PORTS ? ', or by a connection of one: the system takes ports from 32768 on for these' : ''}. If that is a node that you have started by hand, \`redis-cli -p ${ports.port} SHUTDOWN\` stops it`
          : `cannot be listened on (${fault})`;
      console.error(`Port ${port} on 127.0.0.1 ${reason}. Or choose other ports: npm start -- --base-port 7101`);
      process.exitCode = 1;
      return;
    }
  }
  const ports = await Promise.all(wishes.ports.map(withConsole));
  const nodes = localNodes(wishes.folder, ports, wishes.nodeArgs);
  const keeper = new Keeper(nodes);
  for (const signal of STOP_SIGNALS) process.on(signal, () => void keeper.stop());
  console.log(`Starting ${nodes.length === 1 ? 'a node' : `${nodes.length} nodes`} …`);
  try {
    await keeper.start();
    console.log(welcome(nodes, wishes.folder, ports[0]?.consolePort, await joiningCommand(wishes)));
  } catch (error) {
    if (keeper.isStopping) return;
    console.error(error instanceof Error ? error.message : error);
    await keeper.stop();
    process.exitCode = 1;
  }
}

await main();
