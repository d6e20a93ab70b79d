/** Detects addresses of this cluster, to prevent it from replicating from itself. */
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { WILDCARDS } from '../../config/config.js';
import type { Server } from '../server.js';

/** Compares against every node's announced address and this node's listen addresses. */
export async function isClusterAddress({ node, config }: Server, host: string, port: number): Promise<boolean> {
  const { membership, portRegistry } = node;
  const hosts = membership.nodes().flatMap((member) => {
    const { plain, tls } = portRegistry.portsOf(member);
    if (port === 0 || (port !== plain && port !== tls)) return [];
    return member.id === membership.self.id ? [member.host, ...listenAddresses(config.bind)] : [member.host];
  });
  if (hosts.length === 0) return false;
  const [resolved, ...known] = await Promise.all([host, ...hosts].map(addressesOf));
  return known.flat().some((address) => resolved.includes(address));
}

function listenAddresses(bind: readonly string[]): readonly string[] {
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));
  return bind
    .map((address) => address.replace(/^-/, ''))
    .flatMap((address) => (WILDCARDS.has(address) ? own : address));
}

/** Returns `host` and the addresses it resolves to, if any. */
async function addressesOf(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return [host, ...found.map(({ address }) => address)];
}
