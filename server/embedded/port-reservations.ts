/** Finds free loopback ports for nodes that run on this machine. */
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer } from 'node:net';

const HOST = '127.0.0.1';
/**
 * Above the hash slots, so that tests which look for a port in the reply to `CLUSTER SLOTS` do not find a slot of the
 * same number.
 */
export const PORT_MIN = 16_384;
/**
 * Below the range for the local ports of outgoing connections (from 32768 on Linux), so that a stopped node finds its
 * port free when it comes back.
 */
export const PORT_END = 32_000;
export const ATTEMPTS_MAX = 1000;

/** Tries to listen on `port`. Returns undefined on success, otherwise the error code, such as `EADDRINUSE`. */
export function listenError(port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ port, host: HOST, exclusive: true }, () => server.close(() => resolve(undefined)));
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

export class PortReservations {
  readonly #sockets: Socket[] = [];

  /** Reserves all of the ports or none. Fails if any is already reserved or has a listener. */
  async reserveAll(ports: readonly number[]): Promise<boolean> {
    const reserved: Socket[] = [];
    for (const port of ports) {
      const socket = await reserve(port);
      if (socket !== undefined) reserved.push(socket);
      if (socket === undefined || (await listenError(port)) !== undefined) {
        await closeAll(reserved);
        return false;
      }
    }
    this.#sockets.push(...reserved);
    return true;
  }

  /** Returns `count` distinct free ports. */
  async reserveFree(count: number): Promise<number[]> {
    const ports: number[] = [];
    for (let attempt = 0; ports.length < count && attempt < ATTEMPTS_MAX; attempt++) {
      const port = randomInt(PORT_MIN, PORT_END);
      if (await this.reserveAll([port])) ports.push(port);
    }
    if (ports.length < count) throw new Error(`no ${count} free ports from ${PORT_MIN} to ${PORT_END}`);
    return ports;
  }

  release(): Promise<unknown> {
    return closeAll(this.#sockets.splice(0));
  }
}

function closeAll(sockets: readonly Socket[]): Promise<unknown> {
  return Promise.all(sockets.map((socket) => new Promise<void>((resolve) => socket.close(resolve))));
}
