import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NodeProcess } from './node-process.js';

/** Default offset from a node's client port to its peer port. */
export const PEER_PORT_OFFSET = 10_000;
export const CONSOLE_PORT_OFFSET = 1000;
const SECRET_BYTES = 32;

/** The listening ports of a local node. */
export interface NodePorts {
  readonly port: number;
  readonly peerPort: number;
  /** If omitted, the console is disabled. */
  readonly consolePort?: number;
  readonly linkPort?: number;
}

/**
 * Creates the node processes of a cluster on 127.0.0.1, without starting them. `dir` holds the cluster secret and, for
 * each node, the data directory `PORT` and the log `PORT.log`.
 * @param args additional options for every node
 */
export function localNodes(
  dir: string,
  ports: readonly NodePorts[],
  args: readonly string[],
  zones?: readonly string[],
): NodeProcess[] {
  const peers = ports
    .map(({ port, peerPort }, at) => `127.0.0.1:${port}@${peerPort}${zones ? `/${zones[at]}` : ''}`)
    .join(',');
  return ports.map((nodePorts) => localNode(dir, nodePorts, ['--peers', peers, ...args]));
}

/**
 * Creates, without starting it, a node that will join the local cluster stored in `dir`.
 * @param seeds existing members of the cluster
 * @param args additional options, e.g. `--replace ID`
 */
export function joiningNode(
  dir: string,
  ports: NodePorts,
  seeds: readonly NodePorts[],
  args: readonly string[],
): NodeProcess {
  const addresses = seeds.map(({ peerPort }) => `127.0.0.1:${peerPort}`).join(',');
  return localNode(dir, ports, ['--seeds', addresses, ...args]);
}

/** Creates, without starting it, a node that has the cluster secret. Peers or seeds must be given in `args`. */
export function localNode(dir: string, ports: NodePorts, args: readonly string[]): NodeProcess {
  const { port, peerPort, consolePort, linkPort } = ports;
  return new NodeProcess({
    port,
    args: [
      ...['--peer-port', `${peerPort}`, '--dir', join(dir, `${port}`)],
      ...(consolePort === undefined ? [] : ['--console-port', `${consolePort}`]),
      ...(linkPort === undefined ? [] : ['--link-port', `${linkPort}`]),
      // Pass the secret in a file, because any user of the machine can read a command line.
      ...['--cluster-secret-file', secretFile(dir, 'cluster-secret'), ...args],
    ],
    environment: {},
    logPath: join(dir, `${port}.log`),
  });
}

/** Returns the path of a secret file, generating it on first use with owner-only permissions. */
export function secretFile(dir: string, name: string): string {
  const path = join(dir, name);
  if (!existsSync(path)) {
    mkdirSync(dir, { recursive: true });
    writeFileSync(path, `${randomBytes(SECRET_BYTES).toString('base64url')}\n`, { mode: 0o600 });
  }
  return path;
}

/**
 * Starts all nodes and waits until each responds and is connected to all others. If a node exits, rejects with its log.
 */
export async function startAll(nodes: readonly NodeProcess[], deadlineMs: number): Promise<void> {
  for (const node of nodes) void node.launch();
  await Promise.all(nodes.map((node) => node.ready(nodes.length - 1, deadlineMs)));
}
