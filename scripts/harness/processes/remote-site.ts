/** A local cluster that other sites reach only through proxies, which imitate a wide-area network. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { siteIn } from '../../../server/monitoring/status/site-status.js';
import type { SiteLinkStatus } from '../../../server/monitoring/status/status-fields.js';
import { FaultyProxy } from '../faulty-proxy.js';
import { localNodes, startAll } from './local-nodes.js';
import { type LaunchOptions, NodeProcess } from './node-process.js';
import { freePorts } from './ports.js';
import { infoFields, sendCommand } from './send-command.js';
import { waitUntil } from './wait.js';

export const ROUND_TRIP_MS = 80;
const READY_MS = 120_000;
const STOP_MS = 60_000;
const CONNECT_MS = 5000;
const POLL_MS = 200;
const TCP_ESTABLISHED = '01';

export interface SiteLaunch extends Pick<LaunchOptions, 'args' | 'program' | 'runtimeFlags'> {
  readonly nodeCount: number;
}

export class RemoteSite {
  private constructor(
    readonly name: string,
    readonly nodes: readonly NodeProcess[],
    /** One for each node's link port. */
    readonly proxies: readonly FaultyProxy[],
  ) {}

  /** Starts a site without links. Sites in the same `dir` share a link secret. */
  static async start(dir: string, name: string, { nodeCount, args, ...runtime }: SiteLaunch): Promise<RemoteSite> {
    const secretFile = join(dir, 'link-secret');
    if (!existsSync(secretFile)) writeFileSync(secretFile, randomBytes(32).toString('hex'), { mode: 0o600 });
    const [ports, peerPorts, linkPorts] = [
      await freePorts(nodeCount),
      await freePorts(nodeCount),
      await freePorts(nodeCount),
    ];
    const proxies = await Promise.all(linkPorts.map((port) => FaultyProxy.start(port, ROUND_TRIP_MS / 2)));
    const pairs = ports.map((port, at) => ({ port, peerPort: peerPorts[at] }));
    const common = ['--site-name', name, '--link-secret-file', secretFile, ...args];
    const nodes = localNodes(join(dir, name), pairs, common).map(({ start }, at) => {
      const own = ['--link-port', `${linkPorts[at]}`, '--link-address', `127.0.0.1:${proxies[at].port}`];
      return new NodeProcess({ ...start, ...runtime, args: [...start.args, ...own] });
    });
    const site = new RemoteSite(name, nodes, proxies);
    await startAll(nodes, READY_MS).catch(async (error: unknown) => {
      await site.stop();
      throw error;
    });
    return site;
  }

  get ports(): number[] {
    return this.nodes.map(({ port }) => port);
  }

  /** Links this new site to `other`, and waits until all links of both are live. */
  async linkTo(other: RemoteSite, deadlineMs = READY_MS): Promise<void> {
    // A cluster that has just started refuses links until it has counted its keys.
    await waitUntil('the link is added', READY_MS, async () => {
      await sendCommand(this.ports[0], 'DYNAMO', 'LINK', 'ADD', `127.0.0.1:${other.proxies[0].port}`);
      return true as const;
    });
    await waitUntilLive([this, other], deadlineMs);
  }

  /** Returns the links as each node reports them. Rejects if a node has none. */
  async links(): Promise<SiteLinkStatus[]> {
    const infos = await Promise.all(this.ports.map((port) => infoFields(port, 'sites')));
    return infos.map(siteIn).flatMap((site) => {
      if (site === undefined) throw new Error(`a node of ${this.name} has no links`);
      return site.links;
    });
  }

  /** Stops the nodes gracefully, so that they write their profiles. */
  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop(STOP_MS, () => undefined)));
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
  }
}

/** Waits until every node reports that its links are live, with lags of at most `lagMsMax`. */
export function waitUntilLive(sites: readonly RemoteSite[], deadlineMs: number, lagMsMax = Infinity): Promise<void> {
  const isLive = ({ state, lagOutMs, lagInMs }: SiteLinkStatus): boolean =>
    state === 'live' && [lagOutMs, lagInMs].every((ms) => ms !== null && ms <= lagMsMax);
  const check = async (): Promise<true | string> => {
    for (const site of sites) {
      const behind = (await site.links()).find((link) => !isLive(link));
      if (behind !== undefined) return `${site.name} reports ${JSON.stringify(behind)}`;
    }
    return true;
  };
  return waitUntil('the links are live', deadlineMs, check, POLL_MS);
}

/**
 * Runs `work` while nothing arrives between the sites, not even a close. That is how dropped packets look above TCP.
 */
export async function whileDropping<T>(sites: readonly RemoteSite[], work: () => Promise<T>): Promise<T> {
  const proxies = sites.flatMap((site) => site.proxies);
  for (const proxy of proxies) proxy.stall();
  try {
    return await work();
  } finally {
    for (const proxy of proxies) proxy.resume();
  }
}

/** Rejects unless Linux lists connections to the proxies' targets, and the proxies have made all of them. */
export function verifyProxied(proxies: readonly FaultyProxy[], deadlineMs = CONNECT_MS): Promise<void> {
  // Polls, because the kernel lists a connection before the proxy learns of it.
  return waitUntil('all link traffic is proxied', deadlineMs, () => {
    const rows = readFileSync('/proc/net/tcp', 'utf8').matchAll(/^ *\d+: \w+:(\w+) \w+:(\w+) (\w+)/gm);
    const proxied = [...rows].flatMap(([, local, remote, state]) => {
      const proxy = proxies.find(({ targetPort }) => targetPort === Number.parseInt(local, 16));
      return proxy && state === TCP_ESTABLISHED ? proxy.sourcePorts.has(Number.parseInt(remote, 16)) : [];
    });
    if (proxied.length === 0) return 'there is no connection';
    return proxied.every(Boolean) || 'a connection bypasses the proxies';
  });
}
