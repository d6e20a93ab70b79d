import { Redis } from 'ioredis';
import { TransferGate } from './transfers.js';

const COMMAND_TIMEOUT_MS = 5000;
const CONNECT_TIMEOUT_MS = 2000;
const RECONNECT_MS = 100;

/** One stock ioredis client per node. Failed commands are never retried, because the caller records each outcome. */
export class Clients {
  readonly #clients = new Map<number, Redis>();
  readonly transfers = new TransferGate();

  constructor(ports: readonly number[]) {
    for (const port of ports) this.add(port);
  }

  add(port: number): void {
    this.#clients.set(port, clientOf(port));
  }

  /** Closes the client of a node that was permanently removed. */
  remove(port: number): void {
    this.#clients.get(port)?.disconnect();
    this.#clients.delete(port);
  }

  /** The clients that are connected now. */
  connected(): readonly Redis[] {
    return [...this.#clients.values()].filter(({ status }) => status === 'ready');
  }

  close(): void {
    for (const port of [...this.#clients.keys()]) this.remove(port);
  }
}

function clientOf(port: number): Redis {
  const client = new Redis(port, '127.0.0.1', {
    commandTimeout: COMMAND_TIMEOUT_MS,
    connectTimeout: CONNECT_TIMEOUT_MS,
    retryStrategy: () => RECONNECT_MS,
    maxRetriesPerRequest: 0,
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
  });
  // Connection errors are expected, and also surface as failed commands.
  client.on('error', () => undefined);
  return client;
}
