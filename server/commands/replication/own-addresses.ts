/** Finds out whether an address is one of this cluster, which can't copy itself. */
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { WILDCARDS } from '../../config/config.js';
import type { Server } from '../server.js';

/** Knows nodes by the address that they announce, and this one also by those at which it listens. */
export async function isOfCluster({ node, config }: Server, host: string, port: number): Promise<boolean> {
  const { membership, portBook } = node;
  const hosts = membership.nodes().flatMap((member) => {
    const { plain, tls } = portBook.portsOf(member);
    if (port === 0 || (port !== plain && port !== tls)) return [];
    return member.id === membership.self.id ? [member.host, ...listenedAt(config.bind)] : [member.host];
  });
  if (hosts.length === 0) return false;
  const [asked, ...known] = await Promise.all([host, ...hosts].map(addressesOf));
  return known.flat().some((address) => asked.includes(address));
}

function listenedAt(bind: readonly string[]): readonly string[] {
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));
  return bind
    .map((address) => address.replace(/^-/, ''))
    .flatMap((address) => (WILDCARDS.has(address) ? own : address));
}

/** A name that nobody knows stands for itself. */
async function addressesOf(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  return [host, ...found.map(({ address }) => address)];
}
