import { once } from 'node:events';
import { NodeClient, openSocket, type TextClient } from '../../../server/client/node-client.js';
import { encodeCommand } from '../../../server/protocol/resp/encode-command.js';

const HOST = '127.0.0.1';
/** Only meant to catch hangs. A node can be slow to reply when many processes share a core. */
const REPLY_TIMEOUT_MS = 15_000;

/**
 * Sends one command on a new connection and returns the reply. Rejects on an error reply, on a connection error, or
 * after fifteen seconds without a reply.
 */
export async function sendCommand(port: number, ...args: readonly string[]): Promise<unknown> {
  const socket = openSocket(HOST, port);
  socket.setTimeout(REPLY_TIMEOUT_MS, () => socket.destroy(new Error(`no answer from port ${port}`)));
  const client = NodeClient.forText(socket, `port ${port}`);
  try {
    return throwIfError(await client.callRaw(encodeCommand(args)));
  } finally {
    client.close();
  }
}

/** Connects to a local server without sending anything. Commands on this connection have no timeout. */
export async function openClient(port: number): Promise<TextClient> {
  const socket = openSocket(HOST, port);
  await once(socket, 'connect');
  return NodeClient.forText(socket, `port ${port}`);
}

/** Returns `reply`, or throws it if it is an error reply. */
export function throwIfError(reply: unknown): unknown {
  if (reply instanceof Error) throw reply;
  return reply;
}

/** Throws unless `reply` is `expected`. An array is compared as its comma-separated elements. */
export function expectReply(reply: unknown, expected: string): void {
  if (String(reply) !== expected) throw new Error(`unexpected reply: ${reply}`);
}

/** Returns the value of one `INFO` field. Rejects if the field is missing. */
export async function infoField(port: number, section: string, name: string): Promise<string> {
  const fields = await infoFields(port, section);
  const value = fields.get(name);
  if (value === undefined) throw new Error(`port ${port} has no INFO field ${name}`);
  return value;
}

/** All fields of a section of a node's `INFO`. */
export async function infoFields(port: number, section: string): Promise<ReadonlyMap<string, string>> {
  const lines = String(await sendCommand(port, 'INFO', section)).split('\r\n');
  return new Map(
    lines.flatMap((line): [string, string][] => {
      const colon = line.indexOf(':');
      return colon === -1 ? [] : [[line.slice(0, colon), line.slice(colon + 1)]];
    }),
  );
}

/** Returns the number of peers that the node at `port` reports as connected. */
export async function connectedPeers(port: number): Promise<number> {
  const reply = await sendCommand(port, 'CLUSTER', 'NODES');
  if (typeof reply !== 'string') throw new Error(`port ${port} answers CLUSTER NODES with ${typeof reply}`);
  return countConnected(reply);
}

/** Counts the peers in a `CLUSTER NODES` reply that are connected and not flagged as failing. */
export function countConnected(clusterNodes: string): number {
  const lines = clusterNodes.split('\n').filter((line) => line !== '');
  return lines.filter((line) => {
    const [, , flags = '', , , , , link] = line.split(' ');
    const names = flags.split(',');
    return !names.includes('myself') && !names.some((name) => name.startsWith('fail')) && link === 'connected';
  }).length;
}
