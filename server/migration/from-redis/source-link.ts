/**
 * One replication connection to a source, which treats this program as a replica. It cannot be a `NodeClient`: the RDB
 * file is not valid RESP, acknowledgements get no reply, and the stream is spooled as raw bytes before it is parsed.
 */
import type { Socket } from 'node:net';
import type { NodeAddress } from '../../client/connection-options.js';
import { authArgs, openSocket } from '../../client/node-client.js';
import { encodeCommand } from '../../protocol/resp/encode-command.js';
import { type SourceCommand, SourceParser } from './source-parser.js';
import type { Spool } from './spool.js';

const ACK_MS = 1000;
/**
 * The link is dropped after this long without data. By default a source pings every ten seconds
 * (`repl-ping-replica-period`).
 */
export const IDLE_TIMEOUT_MS = 60_000;

/**
 * The version announced to Valkey, which picks its RDB format accordingly. Without it, Valkey will not send hashes with
 * field TTLs.
 */
const VALKEY_VERSION = '9.1.0';

/** A position in the source's replication stream. */
export interface Position {
  /** The replication ID. */
  readonly id: string;
  readonly offset: number;
}

export type LinkEvent =
  /** A full resynchronization, which starts with a snapshot taken at this position. */
  | { readonly kind: 'whole'; readonly position: Position }
  /** A partial resynchronization: the stream continues from the requested position. */
  | { readonly kind: 'further'; readonly id: string }
  | { readonly kind: 'file'; readonly bytes: Buffer }
  | { readonly kind: 'file ended' }
  | SourceCommand;

export class SourceLink {
  readonly #socket: Socket;
  readonly #spool: Spool;
  readonly #silence: NodeJS.Timeout;
  readonly #parser: SourceParser;
  #acks: NodeJS.Timeout | undefined;
  readonly #from: Position | undefined;
  /** Number of handshake replies still expected before sending `PSYNC`. */
  #pendingReplies: number;
  /** The offset applied to the cluster, which is acknowledged to the source. */
  applied = 0;

  constructor({ host, port, credentials, tls }: NodeAddress, from: Position | undefined, spool: Spool) {
    this.#spool = spool;
    const socket = openSocket(host, port, tls);
    this.#socket = socket;
    this.#from = from;
    this.applied = from?.offset ?? 0;
    this.#parser = new SourceParser(this.applied);
    // Not `socket.setTimeout`: every acknowledgement would reset that.
    this.#silence = setInterval(() => {
      if (!spool.isFull) socket.destroy(new Error('it has sent nothing for a minute'));
    }, IDLE_TIMEOUT_MS);
    socket.on('data', (chunk: Buffer) => {
      this.#silence.refresh();
      spool.add(chunk);
      if (spool.isFull) socket.pause();
    });
    socket.on('error', (error) => this.#spool.end(error));
    socket.on('close', () => this.#spool.end(new Error('it has closed the link')));
    if (credentials !== undefined) this.#send('AUTH', ...authArgs(credentials));
    this.#send('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
    this.#send('REPLCONF', 'version', VALKEY_VERSION);
    this.#pendingReplies = credentials === undefined ? 2 : 3;
  }

  /** Bytes received but not yet read. */
  get waiting(): number {
    return this.#spool.waiting;
  }

  /**
   * Waits for the next events. When idle, returns an empty array once a second. Rejects on an error reply, or once the
   * link is lost and the spool is empty.
   */
  async read(): Promise<LinkEvent[]> {
    const bytes = await this.#spool.take();
    if (this.#socket.isPaused() && !this.#spool.isFull) {
      this.#silence.refresh();
      this.#socket.resume();
    }
    return this.#parser.push(bytes).flatMap((event): LinkEvent[] => {
      // A diskless source starts the stream only after an acknowledgement.
      if (event.kind === 'file ended') this.#acknowledge();
      if (event.kind !== 'reply') return [event];
      const [word, id = '', offset] = event.text.split(' ');
      // Start acknowledging only now: earlier traffic from a replica extends the source's `repl-diskless-sync-delay`.
      if (word === '+FULLRESYNC' || word === '+CONTINUE')
        this.#acks = setInterval(() => this.#acknowledge(), ACK_MS).unref();
      if (word === '+FULLRESYNC') {
        this.applied = 0;
        return [{ kind: 'whole', position: { id, offset: Number(offset) } }];
      }
      if (word === '+CONTINUE') return [{ kind: 'further', id }];
      // Ignore `REPLCONF` errors, since older servers lack some of its options.
      if (word.startsWith('-') && !/REPLCONF/i.test(event.text)) throw new Error(event.text.slice(1));
      if (--this.#pendingReplies === 0) this.#sendPsync();
      return [];
    });
  }

  #sendPsync(): void {
    const from = this.#from;
    this.#send('PSYNC', from?.id ?? '?', from === undefined ? '-1' : `${from.offset + 1}`);
  }

  /** Sends the applied offset. The source needs it for `WAIT`, and before it starts streaming commands. */
  #acknowledge(): void {
    if (this.#socket.writable) this.#send('REPLCONF', 'ACK', `${this.applied}`);
    // Wake the reader, so that it checks the outcome of the last commands even if the stream is idle.
    this.#spool.nudge();
  }

  /** Disconnects. Data already received can still be read. */
  finish(): void {
    clearInterval(this.#acks);
    clearInterval(this.#silence);
    this.#socket.destroy();
  }

  close(): void {
    this.finish();
    this.#spool.close();
  }

  #send(...words: readonly string[]): void {
    this.#socket.write(encodeCommand(words));
  }
}
