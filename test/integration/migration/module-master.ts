/**
 * A mock Redis master with modules, which stores its keys in an in-memory node. It has a planted difference in path
 * evaluation: it reads `!=` as `==`. Like Redis, it propagates its commands verbatim.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { ExecutionContext } from 'ava';
import { NodeClient, type NodeReply } from '../../../server/client/node-client.js';
import { SourceParser, wordsOf } from '../../../server/migration/from-redis/source-parser.js';
import { encodeCommand } from '../../../server/protocol/resp/encode-command.js';
import { LiveServer } from '../../unit/server/commands/live-server.js';

const ID = 'a'.repeat(40);
const EMPTY_SNAPSHOT = `REDIS0009\xff${'\0'.repeat(8)}`;
const OK = Buffer.from('OK');

interface Connection {
  readonly socket: Socket;
  queued: Buffer[][] | undefined;
  db: string;
}

export class ModuleMaster {
  /** The keys that were read with `DUMP`. */
  readonly dumped: string[] = [];
  deniesDump = false;
  /** Further lines of `INFO`. */
  extraInfo = '';
  /** Replicas receive the stream up to this offset. */
  #sentMax = Number.POSITIVE_INFINITY;
  /** The whole replication stream, as latin1. */
  #stream = '';
  /** The offset that each replica has received. */
  readonly #replicas = new Map<Socket, number>();
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  readonly #store: NodeClient;
  /** Serializes requests and writes, as Redis does. */
  #queue: Promise<unknown> = Promise.resolve();

  /** `storeUrl` is the address at which `verify` can read the keys. */
  private constructor(
    store: NodeClient,
    readonly storeUrl: string,
  ) {
    this.#store = store;
  }

  static async start(t: ExecutionContext): Promise<ModuleMaster> {
    const node = await LiveServer.start({ valueMaxLen: 4 * 1024 * 1024 });
    const store = await NodeClient.open({ host: '127.0.0.1', port: node.port, credentials: undefined, tls: undefined });
    const master = new ModuleMaster(store, `redis://127.0.0.1:${node.port}`);
    await once(master.#server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(async () => {
      master.#server.close();
      for (const socket of master.#sockets) socket.destroy();
      await master.#queue;
      store.close();
      await node.stop();
    });
    return master;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get url(): string {
    return `redis://127.0.0.1:${this.port}`;
  }

  get offset(): number {
    return this.#stream.length;
  }

  /**
   * Runs commands as a transaction that starts in database 0. Words are separated by spaces. Failed commands are not
   * propagated.
   */
  write(...lines: readonly string[]): Promise<void> {
    return this.#exclusively(async () => {
      const propagated = ['MULTI'];
      for (const line of ['SELECT 0', ...lines]) {
        const reply = await this.#store.call(...line.replaceAll('!=', '==').split(' '));
        if (!(reply instanceof Error)) propagated.push(line);
      }
      for (const line of [...propagated, 'EXEC']) this.#stream += encodeCommand(line.split(' ')).toString('latin1');
      this.#feedReplicas();
    });
  }

  /** Delays the stream after `offset`, or ends the delay. */
  sendUntil(offset: number = Number.POSITIVE_INFINITY): void {
    this.#sentMax = offset;
    this.#feedReplicas();
  }

  #exclusively(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(work);
    this.#queue = done;
    return done;
  }

  #feedReplicas(): void {
    const end = Math.min(this.offset, this.#sentMax);
    for (const [socket, sent] of this.#replicas) {
      if (sent >= end || !socket.writable) continue;
      socket.write(this.#stream.slice(sent, end), 'latin1');
      this.#replicas.set(socket, end);
    }
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket.setNoDelay());
    const connection: Connection = { socket, queued: undefined, db: '0' };
    // Requests have the same form as a replication stream.
    const parser = new SourceParser();
    parser.push(Buffer.from('+CONTINUE\r\n'));
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      for (const event of parser.push(chunk)) {
        if (event.kind === 'command') void this.#exclusively(() => this.#serve(connection, event.name, wordsOf(event)));
      }
    });
  }

  async #serve(connection: Connection, name: string, words: Buffer[]): Promise<void> {
    const { socket } = connection;
    if (name === 'psync') {
      const isPartial = `${words[1]}` === ID;
      const full = `+FULLRESYNC ${ID} 0\r\n$${EMPTY_SNAPSHOT.length}\r\n${EMPTY_SNAPSHOT}`;
      socket.write(isPartial ? `+CONTINUE ${ID}\r\n` : full, 'latin1');
      this.#replicas.set(socket, isPartial ? Number(words[2]) - 1 : 0);
      this.#feedReplicas();
    } else if (name !== 'replconf') socket.write(encodeReply(await this.#reply(connection, name, words)), 'latin1');
    else if (!this.#replicas.has(socket)) socket.write('+OK\r\n');
  }

  async #reply(connection: Connection, name: string, words: Buffer[]): Promise<NodeReply> {
    const { queued } = connection;
    if (name === 'dump' && this.deniesDump) return new Error('NOPERM No permissions to access a key');
    if (name === 'exec') {
      connection.queued = undefined;
      const replies: NodeReply[] = [];
      for (const each of queued ?? []) replies.push(await this.#run(connection.db, each));
      return replies;
    }
    if (name === 'multi') connection.queued = [];
    else if (name === 'select') connection.db = `${words[1]}`;
    else if (queued !== undefined) queued.push(words);
    else return this.#run(connection.db, words);
    return OK;
  }

  async #run(db: string, words: readonly Buffer[]): Promise<NodeReply> {
    const name = `${words[0]}`;
    if (name === 'INFO')
      return Buffer.from(
        `role:master\r\nmaster_replid:${ID}\r\nmaster_repl_offset:${this.offset}\r\n${this.extraInfo}`,
      );
    if (name === 'DUMP') this.dumped.push(`${words[1]}`);
    return (await Promise.all([this.#store.call('SELECT', db), this.#store.call(...words)]))[1];
  }
}

/** Returns RESP2 as latin1. */
function encodeReply(reply: NodeReply): string {
  if (reply instanceof Error) return `-${reply.message}\r\n`;
  if (Array.isArray(reply)) return `*${reply.length}\r\n${reply.map(encodeReply).join('')}`;
  if (Buffer.isBuffer(reply)) return `$${reply.length}\r\n${reply.toString('latin1')}\r\n`;
  return reply === null ? '$-1\r\n' : `:${reply}\r\n`;
}
