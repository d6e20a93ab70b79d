/** One connection to a source, which takes this program for a replica. */
import { connect, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import { loginWords } from '../dump-files/node-client.js';
import type { NodeAddress } from '../status/connection-options.js';
import { type SourceCommand, SourceParser } from './source-parser.js';
import { Spool } from './spool.js';

const ACK_MS = 1000;
/** A source says something every ten seconds (`repl-ping-replica-period`). */
const SILENT_MS = 60_000;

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
  /** All is sent anew, beginning with a file that holds what there was at this position. */
  | { readonly kind: 'whole'; readonly position: Position }
  /** What follows the position that was asked for is sent. */
  | { readonly kind: 'further'; readonly id: string }
  | { readonly kind: 'file'; readonly bytes: Buffer }
  | { readonly kind: 'file ended' }
  | SourceCommand;

/** The source does not take this program for a replica. */
export class RefusedBySource extends Error {}

export class SourceLink {
  readonly #socket: Socket;
  readonly #spool = new Spool();
  readonly #parser: SourceParser;
  #acks: NodeJS.Timeout | undefined;
  readonly #from: Position | undefined;
  /** Replies that have to come before the copy is asked for. */
  #awaited: number;
  /** How far all is written here. */
  applied = 0;

  constructor({ host, port, credentials, tls }: NodeAddress, from: Position | undefined) {
    const socket = tls === undefined ? connect({ host, port }) : connectSecurely({ ...tls, host, port });
    this.#socket = socket;
    this.#from = from;
    this.applied = from?.offset ?? 0;
    this.#parser = new SourceParser(this.applied);
    socket.setNoDelay();
    socket.setTimeout(SILENT_MS, () => socket.destroy(new Error('it has said nothing for a minute')));
    socket.on('data', (chunk) => this.#spool.add(chunk));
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
    return this.#parser.push(await this.#spool.take()).flatMap((event): LinkEvent[] => {
      if (event.kind !== 'reply') return [event];
      const [word, id = '', offset] = event.text.split(' ');
      // Not earlier: a source that waits for further replicas waits as long as somebody speaks.
      if (word === '+FULLRESYNC' || word === '+CONTINUE') this.#acks = setInterval(() => this.#acknowledge(), ACK_MS);
      if (word === '+FULLRESYNC') return [{ kind: 'whole', position: { id, offset: Number(offset) } }];
      if (word === '+CONTINUE') return [{ kind: 'further', id }];
      // Old servers do not know all of REPLCONF.
      if (word.startsWith('-') && !/REPLCONF/i.test(event.text)) throw new RefusedBySource(event.text.slice(1));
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
    this.#socket.destroy();
  }

  close(): void {
    clearInterval(this.#acks);
    this.#socket.destroy();
    this.#spool.close();
  }

  #say(...words: readonly string[]): void {
    this.#socket.write(
      `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('')}`,
    );
  }
}
