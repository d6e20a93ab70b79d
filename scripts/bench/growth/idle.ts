/** The cost of idle connections for a node, and for a redis-server. */

import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { NAMES } from '../throughput/comparison.js';
import { processMemory } from '../throughput/memory.js';
import { bytesCell } from './report.js';
import { SPARE_FILES, startTwo } from './two-servers.js';

const HOST = '127.0.0.1';
const CONNECT_BATCH_SIZE = 100;

/** Memory used by idle connections on one server. */
export interface IdleCost {
  readonly name: string;
  readonly connections: number;
  /** Process RSS before and after opening the connections. */
  readonly beforeBytes: number;
  readonly withBytes: number;
}

/** Measures a single node and then redis-server, with `wanted` connections or as many as the open file limit allows. */
export async function measureIdle(wanted: number): Promise<IdleCost[]> {
  const connections = Math.min(wanted, openFilesMax() - SPARE_FILES);
  progress(`${connections.toLocaleString('en-US')} idle connections`);
  const { node, redis, stop } = await startTwo(connections);
  const costs: IdleCost[] = [];
  for (const [name, server] of [
    ['single node', node],
    [NAMES.redis, redis],
  ] as const) {
    if (server.pid === undefined) throw new Error(`${name} is not running`);
    costs.push(await idleCost(name, server.port, server.pid, connections));
  }
  await stop();
  return costs;
}

/**
 * Opens connections to the server at `port`, and measures its process. The first connections do not count, because
 * every server has some.
 */
async function idleCost(name: string, port: number, pid: number, connections: number): Promise<IdleCost> {
  const first = await openIdle(port, CONNECT_BATCH_SIZE);
  const beforeBytes = residentBytes(pid);
  const others = await openIdle(port, connections);
  const withBytes = residentBytes(pid);
  for (const socket of [...first, ...others]) socket.destroy();
  return { name, connections, beforeBytes, withBytes };
}

export function idleTable(costs: readonly IdleCost[]): string {
  const rows = costs.map(({ name, connections, beforeBytes, withBytes }) => [
    name,
    connections.toLocaleString('en-US'),
    bytesCell(beforeBytes),
    bytesCell(withBytes),
    bytesCell(withBytes - beforeBytes),
    Math.round((withBytes - beforeBytes) / connections).toLocaleString('en-US'),
  ]);
  return textTable(['idle connections', 'count', 'before', 'with them', 'they take', 'bytes each'], rows);
}

/** Opens `count` connections in batches. */
export async function openIdle(port: number, count: number): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const batch = Array.from({ length: Math.min(CONNECT_BATCH_SIZE, count - sockets.length) }, () => connectedTo(port));
    sockets.push(...(await Promise.all(batch)));
  }
  return sockets;
}

/** Returns the open file limit. Node raises the soft limit to the hard limit at startup. */
export function openFilesMax(): number {
  const [, limit] = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1')) ?? [];
  return Number(limit ?? 1024);
}

function connectedTo(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, HOST, () => resolve(socket));
    socket.once('error', reject);
    socket.on('error', () => undefined);
  });
}

function residentBytes(pid: number): number {
  const memory = processMemory(pid);
  if (memory === undefined) throw new Error('the memory of a process is known on Linux only');
  return memory.now;
}
