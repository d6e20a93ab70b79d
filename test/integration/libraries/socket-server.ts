/** A Socket.IO server, and clients that record the `event` events of the rooms they join. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ExecutionContext } from 'ava';
import { Server, type ServerOptions } from 'socket.io';
import { io, type Socket } from 'socket.io-client';
import { READY_MS } from '../processes.js';

/** Short, so that a client reconnects quickly after losing its server. */
const RECONNECT_MS = 50;

/** Starts a server on a free port. Clients join a room by emitting `join`. */
export async function startSocketServer(
  t: ExecutionContext,
  options: Partial<ServerOptions>,
): Promise<Server & { port: number }> {
  const http = createServer();
  const server = new Server(http, options);
  server.on('connection', (socket) => {
    socket.on('join', async (room: string, done: () => void) => {
      await socket.join(room);
      done();
    });
  });
  await new Promise<void>((resolve) => http.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return Object.assign(server, { port: (http.address() as AddressInfo).port });
}

export interface Listener {
  readonly socket: Socket;
  readonly heard: unknown[];
}

/** Connects a client, joins the room and records the events that the client receives. */
export async function joinRoom(t: ExecutionContext, port: number, room: string): Promise<Listener> {
  const socket = io(`http://127.0.0.1:${port}`, { transports: ['websocket'], reconnectionDelay: RECONNECT_MS });
  t.teardown(() => socket.close());
  const received: unknown[] = [];
  socket.on('news', (event) => received.push(event));
  await new Promise<void>((resolve) => socket.on('connect', resolve));
  await socket.timeout(READY_MS).emitWithAck('join', room);
  return { socket, heard: received };
}
