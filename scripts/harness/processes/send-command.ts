import { connect } from 'node:net';
import RedisParser from 'redis-parser';

const HOST = '127.0.0.1';
/** Only meant to catch hangs. A node can be slow to reply when many processes share a core. */
const REPLY_TIMEOUT_MS = 15_000;

/**
 * Sends one command on a new connection and returns the reply. Rejects on an error reply, on a connection error, or
 * after fifteen seconds without a reply.
 */
export function sendCommand(port: number, ...args: readonly string[]): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, HOST);
    const settle = (action: () => void): void => {
      socket.destroy();
      action();
    };
    const parser = new RedisParser({
      returnReply: (reply: unknown) => settle(() => resolve(reply)),
      returnError: (error) => settle(() => reject(error)),
    });
    socket.setTimeout(REPLY_TIMEOUT_MS, () => settle(() => reject(new Error(`no answer from port ${port}`))));
    socket.on('error', (error) => settle(() => reject(error)));
    socket.on('close', () => reject(new Error(`port ${port} closed the connection`)));
    socket.on('data', (chunk) => parser.execute(chunk));
    socket.write(request(args));
  });
}

/** Encodes a command in RESP. */
export function request(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${Buffer.byteLength(arg)}\r\n${arg}\r\n`).join('')}`;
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
