import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';
/**
 * Above the hash slots, so that tests which look for a port in the reply to `CLUSTER SLOTS` do not find a slot of the
 * same number.
 */
const PORT_MIN = 16_384;
/**
 * Below the range for the local ports of outgoing connections (from 32768 on Linux), so that a stopped node finds its
 * port free when it comes back.
 */
const PORT_END = 32_000;
const ATTEMPTS_MAX = 1000;

/** Undefined if this machine can listen on `port`. Otherwise the system's error code, such as `EADDRINUSE`. */
export function portFault(port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen(port, HOST, () => server.close(() => resolve(undefined)));
  });
}

/**
 * Reserves a port for this process, among all processes that use this function, until it ends or closes the socket.
 * Undefined if another process has it. While a node is not running, nobody listens on its port, and another test could
 * take it. So the owner holds the UDP port of the same number. Nothing else uses that, and the system frees it when the
 * process ends.
 */
function take(port: number): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(undefined)));
    socket.bind({ port, address: HOST, exclusive: true }, () => resolve(socket));
  });
}

/** Reserves all of these ports, or none. Nobody may listen on them. */
async function takeAll(ports: readonly number[]): Promise<boolean> {
  const taken: Socket[] = [];
  for (const port of ports) {
    const socket = await take(port);
    if (socket !== undefined) taken.push(socket);
    if (socket === undefined || (await portFault(port)) !== undefined) {
      for (const each of taken) each.close();
      return false;
    }
  }
  return true;
}

/**
 * Returns the first of `count` consecutive ports that are free in the sense of `freePorts`, and so are the ports
 * `offsets` above each of them.
 */
export async function freePortsInRow(count: number, ...offsets: number[]): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const first = randomInt(PORT_MIN, PORT_END - Math.max(...offsets) - count);
    const row = Array.from({ length: count }, (_, index) => first + index);
    if (await takeAll(row.flatMap((port) => [port, ...offsets.map((offset) => port + offset)]))) return first;
  }
  throw new Error(`no ${count} free ports in a row from ${PORT_MIN} to ${PORT_END}`);
}

/** Returns `count` different free ports. No other process gets them before this one ends. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  for (let attempt = 0; ports.size < count && attempt < ATTEMPTS_MAX; attempt++) {
    const port = randomInt(PORT_MIN, PORT_END);
    if (await takeAll([port])) ports.add(port);
  }
  if (ports.size < count) throw new Error(`no ${count} free ports from ${PORT_MIN} to ${PORT_END}`);
  return [...ports];
}
