/** Keeps a Redis replica in sync with the cluster: sends the RDB file, then commands for each key that changes. */

import { setTimeout } from 'node:timers/promises';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import type { Words } from '../../datatypes/rdb/rdb-codec.js';
import { RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { CopySession, type CopySource, type CopyTarget } from '../../migration/to-redis/copy-session.js';
import { CopyState, describeKey, splitKey } from '../../migration/to-redis/copy-state.js';
import { indexIdentity } from '../../migration/to-redis/index-copy.js';
import { BACKLOG_KEYS_MAX, LOGGED_KEYS_MAX, REPLICA_TIMEOUT_MS } from '../../migration/to-redis/limits.js';
import { lossText, restoreCommand, type SentValue, writingCommands } from '../../migration/to-redis/read-value.js';
import type { StreamedReply } from '../../migration/to-redis/streamed-reply.js';
import { encodeCommand } from '../../protocol/resp/encode-command.js';
import type { Server } from '../server.js';
import { ReplicaInput } from './replica-input.js';
import type { SentFile } from './send-rdb.js';

/** Minimum time between two pings. */
const PING_MS = 1000;
const WATCH_MS = 1000;
/** Minimum time between two log lines about keys that differ. */
const LOG_MS = 60_000;
const NO_DATABASE = -1;
const MS_PER_SECOND = 1000;
const RESYNC = 'any key may have changed';

/** The replica's capabilities, inferred from its handshake. */
export interface ReplicaKind {
  /**
   * Support for hash field TTLs. May be `unknown`, because Redis sends no version and the 7.2 and 7.4 handshakes are
   * identical.
   */
  readonly fieldTtls: 'yes' | 'no' | 'unknown';
  /** Whether the replica accepts an RDB file delimited by an EOF mark. */
  readonly supportsEof: boolean;
  /** Whether the replica sends an ACK every second, as it does after `PSYNC`. */
  readonly acknowledges: boolean;
}

export class ReplicaLink implements CopyTarget {
  /** A Redis replica does not expire hash fields itself. It waits for its master to delete them. */
  readonly expiresFields = false;
  /** Replicas do not send their RDB version, so assume Redis 7.0. */
  readonly rdbVersion = RDB_VERSION.redis70;
  readonly input = new ReplicaInput();
  /** The length of the stream after the dump file. */
  sentBytes = 0;
  readonly #registry = new CopyState();
  readonly #reply: StreamedReply;
  readonly #kind: ReplicaKind;
  readonly #timeoutMs: number;
  #session: CopySession | undefined;
  /** When the dump file finished sending. */
  #fileSentMs: number | undefined;
  #selected = NO_DATABASE;
  #pingedMs = performance.now();

  constructor(reply: StreamedReply, kind: ReplicaKind, timeoutMs: number = REPLICA_TIMEOUT_MS) {
    this.#reply = reply;
    this.#kind = kind;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * The replica's fields in `INFO replication`, after its address. Each replica has a stream of its own, so its offset
   * is shown as `masterOffset` minus the bytes that it has yet to acknowledge.
   */
  status(masterOffset: number): string {
    const state = this.#session === undefined ? 'send_bulk' : 'online';
    const lag = Math.floor((performance.now() - this.input.receivedMs) / MS_PER_SECOND);
    const keys = `keys_behind=${this.#session?.lag.keys ?? 0},inexact_keys=${this.#registry.differenceCount}`;
    const offset = Math.max(0, masterOffset - this.sentBytes + this.input.offset);
    return `state=${state},offset=${offset},lag=${lag},${keys}`;
  }

  /**
   * Rejects when the replica is gone or silent, or needs a new dump file. `client`: the id of its connection, for the
   * log.
   */
  async run(server: Server, client: number, source: CopySource, sendFile: () => Promise<SentFile>): Promise<never> {
    const ended = new AbortController();
    const early = new Set<string>();
    let fail: (reason: Error) => void = () => undefined;
    const failed = new Promise<never>((_, reject) => {
      fail = reject;
    });
    const onWrite = (name: string | undefined): void => {
      if (name === undefined || early.size > BACKLOG_KEYS_MAX) fail(new Error(RESYNC));
      else if (this.#session === undefined) early.add(name);
      else this.#session.changed([name]);
    };
    const follow = async (): Promise<never> => {
      await server.tracking.addObserver(onWrite);
      const sent = await sendFile();
      this.#fileSentMs = performance.now();
      // Redis detects the EOF marker only at the end of a read, so send nothing more until it has acknowledged the
      // file.
      if (this.#kind.supportsEof) await this.input.acknowledged;
      ended.signal.throwIfAborted();
      for (const args of sent.indexes)
        this.#registry.copiedIndexes.set(args[0].toString('latin1'), indexIdentity(args));
      const session = new CopySession(source, this, this.#registry, [...sent.databases]);
      this.#session = session;
      session.changed([...early]);
      early.clear();
      return Promise.race([session.run(), this.#sendRest(session, sent).then(() => failed)]);
    };
    try {
      return await Promise.race([failed, follow(), this.#watch(server, client, ended.signal)]);
    } finally {
      ended.abort();
      this.#session?.close();
      server.tracking.removeObserver(onWrite);
    }
  }

  /**
   * Pings the replica. This keeps its `master_link_status` up, so it is only done after a sync round in which the
   * cluster responded.
   */
  async confirm(): Promise<void> {
    for (const [key, reason] of this.#registry.refused)
      throw new Error(`${describeKey(key)} could not be read: ${reason}`);
    if (performance.now() - this.#pingedMs < PING_MS) return;
    this.#pingedMs = performance.now();
    await this.#stream(encodeCommand(['PING']));
  }

  keys(): never {
    throw new Error(RESYNC);
  }

  writeLibraries(payload: Buffer): Promise<void> {
    return this.#send(0, [['FUNCTION', 'RESTORE', payload, 'FLUSH']]);
  }

  /** Also called for the indexes in the dump file, which Redis ignores there. */
  createIndex(args: IndexArguments): Promise<void> {
    return this.#send(0, [['FT.CREATE', ...args]]);
  }

  async dropIndex(name: Buffer): Promise<void> {
    // A replica logs an error for an index that it lacks.
    if (this.#registry.copiedIndexes.has(name.toString('latin1'))) await this.#send(0, [['FT.DROPINDEX', name]]);
  }

  async write(db: number, name: Buffer, sent: SentValue): Promise<string | undefined> {
    const { fieldTtls } = this.#kind;
    const commands = writingCommands(name, sent, fieldTtls !== 'no');
    // Restore the key a second time in the newest format. A replica too old for that format logs an error and keeps the
    // first value.
    const complete = sent.latest === undefined ? [] : [restoreCommand(name, sent.expiryMs, sent.latest)];
    await this.#send(db, [...commands, ...complete]);
    return lossText(sent.losses.filter((loss) => loss !== 'field-ttls' || fieldTtls !== 'yes'));
  }

  remove(db: number, name: Buffer): Promise<void> {
    return this.#send(db, [['DEL', name]]);
  }

  /** Queues the keys that the dump file does not hold completely. */
  async #sendRest(session: CopySession, { inexact }: SentFile): Promise<void> {
    for (const key of inexact.keys()) {
      const { db, name } = splitKey(key);
      await session.enqueue(db, [name]);
    }
  }

  /** Logs keys that differ. Rejects when the replica is gone or silent. */
  async #watch(server: Server, client: number, signal: AbortSignal): Promise<never> {
    let logged = { count: 0, atMs: Number.NEGATIVE_INFINITY };
    for (;;) {
      await setTimeout(Math.min(WATCH_MS, this.#timeoutMs), undefined, { signal, ref: false });
      if (this.#reply.isClientGone) throw new Error('the client has gone');
      const nowMs = performance.now();
      const isExpected = this.#kind.acknowledges || this.#session === undefined;
      const silentMs = nowMs - Math.max(this.input.receivedMs, this.#fileSentMs ?? nowMs);
      if (isExpected && silentMs > this.#timeoutMs) throw new Error('the replica has stopped acknowledging');
      const count = this.#registry.differenceCount;
      if (count === 0 || count === logged.count || nowMs - logged.atMs < LOG_MS) continue;
      logged = { count, atMs: nowMs };
      const examples: string[] = [];
      for (const line of this.#registry.differences()) if (examples.push(line) === LOGGED_KEYS_MAX) break;
      server.log.warn(
        { client, keys: count, examples: examples.join('; ') },
        'a replica may not have an exact copy of some keys',
      );
    }
  }

  /** Sends the commands contiguously, with no others interleaved. */
  #send(db: number, commands: readonly Words[]): Promise<void> {
    const all = db === this.#selected ? commands : [['SELECT', `${db}`], ...commands];
    this.#selected = db;
    return this.#stream(Buffer.concat(all.map(encodeCommand)));
  }

  #stream(bytes: Buffer): Promise<void> {
    this.sentBytes += bytes.length;
    return this.#reply.write(bytes);
  }
}
