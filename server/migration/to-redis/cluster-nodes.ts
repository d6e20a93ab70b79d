/** Parses the topology of a Cartwheel cluster or a Redis Cluster. */

import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeReply } from '../../client/node-client.js';

const NODE_LINE = /^(\S+) (\S*):(\d+)@\S* (\S+) \S+ \S+ \S+ \S+ (\S+)/gm;

export interface ClusterNode {
  readonly id: string;
  readonly address: NodeAddress;
  readonly isSelf: boolean;
  readonly isUp: boolean;
}

/** Parses a `CLUSTER NODES` reply. The nodes inherit the credentials and TLS options of `queried`. */
export function nodesIn(reply: NodeReply, queried: NodeAddress): readonly ClusterNode[] {
  return Array.from(String(reply).matchAll(NODE_LINE), ([, id = '', host, port, flags = '', link]) => ({
    id,
    address: { ...queried, host: host || queried.host, port: Number(port) },
    isSelf: flags.includes('myself'),
    isUp: link === 'connected' && !flags.includes('fail'),
  }));
}

export interface SlotMap {
  /** The master of each slot. */
  readonly bySlot: readonly (NodeAddress | undefined)[];
  readonly masters: readonly NodeAddress[];
}

/** Parses a `CLUSTER SLOTS` reply. The masters inherit the credentials and TLS options of `queried`. */
export function slotMapIn(reply: NodeReply, queried: NodeAddress): SlotMap {
  const masters = new Map<string, NodeAddress>();
  const bySlot: (NodeAddress | undefined)[] = [];
  for (const [first, last, [host, port]] of reply as readonly (readonly [number, number, readonly NodeReply[]])[]) {
    const master = { ...queried, host: String(host ?? '') || queried.host, port: Number(port) };
    masters.set(nameOf(master), master);
    bySlot.length = Math.max(bySlot.length, last + 1);
    bySlot.fill(master, first, last + 1);
  }
  return { bySlot, masters: [...masters.values()] };
}

export function nameOf({ host, port }: NodeAddress): string {
  return `${host}:${port}`;
}

/** Returns the nodes with the user-specified one first. */
export function namedFirst(named: NodeAddress, nodes: readonly NodeAddress[]): readonly NodeAddress[] {
  return [named, ...nodes.filter((node) => nameOf(node) !== nameOf(named))];
}
