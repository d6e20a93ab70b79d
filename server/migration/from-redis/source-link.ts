/** One replication connection to a source, which treats this program as a replica. */
import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import type { NodeAddress } from '../../client/connection-options.js';
import { loginWords } from '../../client/node-client.js';
import { type SourceCommand, SourceParser } from './source-parser.js';
import type { Spool } from './spool.js';

const ACK_MS = 1000;
/** A source pings every ten seconds by default (`repl-ping-replica-period`). */
export const SILENT_MS = 60_000;

/** Valkey writes values as this version reads them. To one that says none it sends no hash whose fields expire. */
const VALKEY_VERSION = '9.1.0';

/** A place in what a source has written. */
export interface Position {
  /** The history that the offset belongs to. */
  readonly id: string;
  readonly offset: number;
}

/** What comes over the link. */
export type LinkEvent =
  /** A full resynchronization, which starts with a snapshot taken at this position. */
  | { readonly kind: 'whole'; readonly position: Position }
  /** What follows the position that was asked for is sent. */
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
  /** Replies that have to come before the copy is asked for. */
  #awaited: number;
  /** How far all is written here. */
  applied = 0;

  constructor({ host, port, credentials, tls }: NodeAddress, from: Position | undefined, spool: Spool) {
    this.#spool = spool;
    const socket = tls === undefined ? connect({ host, port }) : connectSecurely({ ...tls, host, port });
    this.#socket = socket;
    this.#from = from;
    this.applied = from?.offset ?? 0;
    this.#parser = new SourceParser(this.applied);
    socket.setNoDelay();
    // Not `socket.setTimeout`: every acknowledgement would reset that.
    this.#silence = setInterval(() => {
      if (!spool.isFull) socket.destroy(new Error('it has sent nothing for a minute'));
    }, SILENT_MS);
    socket.on('data', (chunk) => {
      this.#silence.refresh();
      spool.add(chunk);
      if (spool.isFull) socket.pause();
    });
    socket.on('error', (error) => this.#spool.end(error));
    socket.on('close', () => this.#spool.end(new Error('it has closed the link')));
    if (credentials !== undefined) this.#say('AUTH', ...loginWords(credentials));
    this.#say('REPLCONF', 'capa', 'eof', 'capa', 'psync2');
    this.#say('REPLCONF', 'version', VALKEY_VERSION);
    this.#awaited = credentials === undefined ? 2 : 3;
  }

  /** Bytes that have come and are not taken yet. */
  get waiting(): number {
    return this.#spool.waiting;
  }

  /** Once a second there may be none. Rejects when the link is lost and all that had come was taken, or if the source refuses. */
  async take(): Promise<LinkEvent[]> {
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
      // Not earlier: traffic from a replica extends the source's `repl-diskless-sync-delay`.
      if (word === '+FULLRESYNC' || word === '+CONTINUE')
        this.#acks = setInterval(() => this.#acknowledge(), ACK_MS).unref();
      if (word === '+FULLRESYNC') {
        this.applied = 0;
        return [{ kind: 'whole', position: { id, offset: Number(offset) } }];
      }
      if (word === '+CONTINUE') return [{ kind: 'further', id }];
      // Old servers do not know all of REPLCONF.
      if (word.startsWith('-') && !/REPLCONF/i.test(event.text)) throw new Error(event.text.slice(1));
      if (--this.#awaited === 0) this.#askForCopy();
      return [];
    });
  }

  #askForCopy(): void {
    const from = this.#from;
    this.#say('PSYNC', from?.id ?? '?', from === undefined ? '-1' : `${from.offset + 1}`);
  }

  /** Tells the source how far this is: it waits for that with `WAIT`, and before it sends commands. */
  #acknowledge(): void {
    if (this.#socket.writable) this.#say('REPLCONF', 'ACK', `${this.applied}`);
    // What became of the last commands is looked at even if no further ones come.
    this.#spool.nudge();
  }

  /** Reads nothing more. What has come can still be taken. */
  finish(): void {
    clearInterval(this.#acks);
    clearInterval(this.#silence);
    this.#socket.destroy();
  }

  close(): void {
    this.finish();
    this.#spool.close();
  }

  #say(...words: readonly string[]): void {
    this.#socket.write(
      `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`,
    );
  }
}
