/** Keeps a replica of Redis as the cluster is. Behind its dump file come commands, as a master sends them: one or two for each key that has changed. */
import { setTimeout } from 'node:timers/promises';
import type { Server } from '../server.js';
import { CopyBook } from './copy-book.js';
import { CopySession, type CopyTarget } from './copy-session.js';
import type { SentFile } from './dump-reply.js';
import type { InnerSource } from './inner-source.js';
import type { LongReply } from './long-reply.js';
import { type SentValue, writingCommands } from './read-value.js';

type Words = readonly (Buffer | string)[];

/** A replica that hears nothing for a minute begins anew. */
const PING_MS = 10_000;
const NO_DATABASE = -1;

export class ReplicaLink implements CopyTarget {
  readonly hasExpiringFields: boolean;
  readonly #reply: LongReply;
  #selected = NO_DATABASE;

  constructor(reply: LongReply, hasExpiringFields: boolean) {
    this.#reply = reply;
    this.hasExpiringFields = hasExpiringFields;
  }

  /**
   * Only rejects: if the replica has gone, or has to begin anew because any key
   * may have changed.
   */
  async run(server: Server, source: InnerSource, sendFile: () => Promise<SentFile>): Promise<never> {
    const early = new Set<string>();
    let changed = (name: string): void => void early.add(name);
    let miss: (reason: Error) => void = () => undefined;
    const missed = new Promise<never>((_, reject) => {
      miss = reject;
    });
    const hear = (name: string | undefined): void => {
      if (name === undefined) miss(new Error('any key may have changed'));
      else changed(name);
    };
    const following = async (): Promise<never> => {
      await server.tracking.hear(hear);
      const sent = await sendFile();
      const book = new CopyBook();
      const session = new CopySession(source, this, book, false, [...sent.databases]);
      changed = (name) => session.changed([name]);
      session.changed([...early]);
      early.clear();
      const rest = this.#addRest(source, session, sent).then(() => missed);
      await Promise.race([rest, session.run(false), this.#ping(book)]);
      return missed;
    };
    try {
      return await Promise.race([missed, following()]);
    } finally {
      server.tracking.unhear(hear);
    }
  }

  /** The file does not tell when fields expire, and has no arrays. A replica that knows none refuses them, and goes on. */
  async #addRest(source: InnerSource, session: CopySession, { databases, arrays }: SentFile): Promise<void> {
    for (const type of [...(this.hasExpiringFields ? ['hash'] : []), ...(arrays > 0 ? ['array'] : [])]) {
      for (const db of databases) {
        for await (const names of source.names(db, 'TYPE', type)) {
          session.changed(names.map((name) => name.toString('latin1')));
        }
      }
    }
  }

  /** What is gone is told of one by one. */
  async databases(): Promise<readonly number[]> {
    return [];
  }

  async *names(): AsyncGenerator<readonly Buffer[], void> {}

  writeLibraries(payload: Buffer): Promise<void> {
    return this.#send(0, [['FUNCTION', 'RESTORE', payload, 'FLUSH']]);
  }

  write(db: number, name: Buffer, value: SentValue): Promise<void> {
    return this.#send(db, writingCommands(name, value));
  }

  remove(db: number, name: Buffer): Promise<void> {
    return this.#send(db, [['DEL', name]]);
  }

  async #ping({ refused }: CopyBook): Promise<never> {
    for (;;) {
      await setTimeout(PING_MS, undefined, { ref: false });
      for (const reason of refused.values()) throw new Error(`a key could not be read: ${reason}`);
      await this.#reply.write(requestBytes(['PING']));
    }
  }

  /** These stay together. */
  #send(db: number, commands: readonly Words[]): Promise<void> {
    const all = db === this.#selected ? commands : [['SELECT', `${db}`], ...commands];
    this.#selected = db;
    return this.#reply.write(Buffer.concat(all.map(requestBytes)));
  }
}

function requestBytes(words: Words): Buffer {
  const parts = words.flatMap((word) => {
    const bytes = typeof word === 'string' ? Buffer.from(word) : word;
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')];
  });
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts]);
}
