/** Plans and links the clusters of `npm start -- --sites N`. */
import { dirname, join, resolve } from 'node:path';
import type { LinkReport } from '../../server/commands/dynamo/dynamo-link.js';
import { type NodePorts, secretFile } from '../harness/processes/local-nodes.js';
import type { NodeProcess } from '../harness/processes/node-process.js';
import { sendCommand } from '../harness/processes/send-command.js';
import { pause } from '../harness/processes/wait.js';

export const SITE_NAMES = ['fra', 'nyc', 'sin', 'syd', 'gru', 'lon', 'sfo', 'bom'];
export const SITE_PORT_STEP = 100;
export const LINK_PORT_OFFSET = 2000;
const RETRY_MS = 250;
const TRIES_MAX = 240;
/** Refusals that end by themselves soon after a start, or after the previous site was added. */
const TRANSIENT = /try again|upgrade|unreachable/;

export interface ClusterPlan {
  readonly ports: readonly NodePorts[];
  readonly dir: string;
  readonly nodeArgs: readonly string[];
}

/** Each site has a directory of its own, so the data of a plain `npm start` is never linked. */
export function sitePlans({ dir, nodeArgs, ports }: ClusterPlan, count: number): ClusterPlan[] {
  const secret = resolve(secretFile(dir, 'link-secret'));
  return SITE_NAMES.slice(0, count).map((name, at) => {
    const step = at * SITE_PORT_STEP;
    return {
      dir: join(dir, name),
      nodeArgs: [...nodeArgs, '--site-name', name, '--link-secret-file', secret],
      ports: ports.map(({ port, peerPort }) => ({
        port: port + step,
        peerPort: peerPort + step,
        linkPort: port + step + LINK_PORT_OFFSET,
      })),
    };
  });
}

/**
 * Links each site that has no links to the first. Resolves to the refusals, as for a site that the user has removed.
 */
export async function linkSites([first, ...others]: readonly ClusterPlan[]): Promise<string[]> {
  const refusals: string[] = [];
  for (const { ports } of others) {
    const [{ port }] = ports;
    const { name, links }: LinkReport = JSON.parse(String(await sendCommand(port, 'DYNAMO', 'LINK', 'STATUS')));
    const refusal = links.length > 0 ? undefined : await addLink(port, `127.0.0.1:${first.ports[0].linkPort}`);
    if (refusal !== undefined) refusals.push(`Site ${name} is not linked: ${refusal}`);
  }
  return refusals;
}

async function addLink(port: number, address: string): Promise<string | undefined> {
  for (let tries = 1; ; tries++) {
    const reply = await sendCommand(port, 'DYNAMO', 'LINK', 'ADD', address).catch((error: unknown) => error);
    if (!(reply instanceof Error)) return undefined;
    if (tries === TRIES_MAX || !TRANSIENT.test(reply.message)) return reply.message;
    await pause(RETRY_MS);
  }
}

export function sitesWelcome(
  sites: readonly (ClusterPlan & { readonly nodes: readonly NodeProcess[] })[],
  refusals: readonly string[],
): string {
  const rows = sites.flatMap(({ nodes, ports: [{ consolePort, linkPort }] }, at) => [
    `  ${SITE_NAMES[at]}: link port ${linkPort}, web console http://127.0.0.1:${consolePort}`,
    ...nodes.map((node) => `    127.0.0.1:${node.port}   process ${node.pid}, log ${node.start.logPath}`),
  ]);
  const [first, second] = sites.map(({ ports }) => ports[0].port);
  return `${sites.length} sites are ${refusals.length === 0 ? 'linked' : 'running'}:
${[...rows, ...refusals].join('\n')}

  redis-cli -p ${first} INCR visits        write at one site
  redis-cli -p ${second} GET visits         read at another
  npx cartwheel link status -p ${first}    state and lag of the links

Data is stored in ${dirname(sites[0].dir)}. Ctrl-C stops all sites.`;
}
