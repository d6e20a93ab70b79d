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

/** Tries to listen on `port`. Returns undefined on success, otherwise the error code, such as `EADDRINUSE`. */
export function listenError(port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen(port, HOST, () => server.close(() => resolve(undefined)));
  });
}

/**
 * Reserves a TCP port against other processes that use this function, by binding the UDP port of the same number. This
 * stops another test from taking the port while its node is down. The reservation lasts until the socket is closed or
 * the process exits. Returns undefined if the port is already reserved.
 */
function reserve(port: number): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(undefined)));
    socket.bind({ port, address: HOST, exclusive: true }, () => resolve(socket));
  });
}

/** Reserves all of the ports or none. Fails if any is already reserved or has a listener. */
async function reserveAll(ports: readonly number[]): Promise<boolean> {
  const reserved: Socket[] = [];
  for (const port of ports) {
    const socket = await reserve(port);
    if (socket !== undefined) reserved.push(socket);
    if (socket === undefined || (await listenError(port)) !== undefined) {
      for (const each of reserved) each.close();
      return false;
    }
  }
  return true;
}

/** Reserves `count` consecutive free ports, plus the same range at each of `offsets`. Returns the first port. */
export async function freePortRange(count: number, ...offsets: number[]): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const first = randomInt(PORT_MIN, PORT_END - Math.max(...offsets) - count);
    const range = Array.from({ length: count }, (_, index) => first + index);
    if (await reserveAll(range.flatMap((port) => [port, ...offsets.map((offset) => port + offset)]))) return first;
  }
  throw new Error(`no ${count} free ports in a row from ${PORT_MIN} to ${PORT_END}`);
}

/** Returns `count` distinct free ports, which stay reserved until this process exits. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  for (let attempt = 0; ports.size < count && attempt < ATTEMPTS_MAX; attempt++) {
    const port = randomInt(PORT_MIN, PORT_END);
    if (await reserveAll([port])) ports.add(port);
  }
  if (ports.size < count) throw new Error(`no ${count} free ports from ${PORT_MIN} to ${PORT_END}`);
  return [...ports];
}
