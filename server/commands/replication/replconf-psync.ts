/**
 * `REPLCONF`, `SYNC` and `PSYNC`. `redis-cli --rdb` gets an RDB file of the entire cluster. A Redis replica also gets
 * the subsequent changes.
 */

import { tmpdir } from 'node:os';
import { dataDirOf } from '../../config/storage.js';
import type { FileContent } from '../../migration/import-export/export-keys.js';
import { describeKey } from '../../migration/to-redis/copy-state.js';
import { LOGGED_KEYS_MAX } from '../../migration/to-redis/limits.js';
import { moduleNeed } from '../../migration/to-redis/module-values.js';
import { lossText } from '../../migration/to-redis/read-value.js';
import { StreamedReply } from '../../migration/to-redis/streamed-reply.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { keyword } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { InProcessClient } from './in-process-client.js';
import { InProcessSource } from './in-process-source.js';
import { type ReplicaKind, ReplicaLink } from './replica-link.js';
import { type SentFile, sendDump } from './send-rdb.js';

/** The capabilities and options a client has declared with `REPLCONF`. */
interface ReplicaTraits {
  supportsEof: boolean;
  /** `rdb-only`: the client wants the file but no change stream. */
  wantsFileOnly: boolean;
  content: FileContent;
  /** The replica's version. Only Valkey sends it. */
  version: number | undefined;
  /** Whether the replica declared a capability introduced in Redis 8. */
  isRedis8: boolean;
  port: number;
}

const ALL: FileContent = { libraries: true, keys: true };
const traits = new WeakMap<ClientConnection, ReplicaTraits>();
const REDIS_8_CAPABILITY = 'rdb-channel-repl';
const VALKEY_FIELD_TTLS_SINCE = 9;

function traitsOf(connection: ClientConnection): ReplicaTraits {
  const known = traits.get(connection) ?? {
    supportsEof: false,
    wantsFileOnly: false,
    content: ALL,
    version: undefined,
    isRedis8: false,
    port: 0,
  };
  traits.set(connection, known);
  return known;
}

function replconf({ connection, args, slot }: Call) {
  if (args.length % 2 === 0) fail(SYNTAX_ERROR);
  const known = traitsOf(connection);
  for (let at = 1; at < args.length; at += 2) {
    const word = keyword(args[at]);
    const value = (args[at + 1] ?? Buffer.alloc(0)).toString('latin1');
    if (word === 'ACK') {
      // As in Redis, `REPLCONF ACK` gets no reply.
      slot.isMuted = true;
      return slot.complete();
    }
    if (word === 'CAPA') {
      known.supportsEof ||= value.toLowerCase() === 'eof';
      known.isRedis8 ||= value.toLowerCase() === REDIS_8_CAPABILITY;
    } else if (word === 'LISTENING-PORT') known.port = Number.parseInt(value, 10) || 0;
    else if (word === 'VERSION') known.version = Number.parseFloat(value);
    else if (word === 'RDB-ONLY') known.wantsFileOnly = value === '1';
    else if (word === 'RDB-FILTER-ONLY') {
      const parts = value.split(' ').filter((part) => part !== '');
      const other = parts.find((part) => part.toLowerCase() !== 'functions');
      if (other !== undefined) fail(`ERR Unsupported rdb-filter-only option: ${other}`, 'latin1');
      known.content = { libraries: parts.length > 0, keys: false };
    } else if (word !== 'IP-ADDRESS') {
      const name = args[at]?.toString('latin1') ?? '';
      fail(`ERR Unrecognized REPLCONF option: ${name}`, 'latin1');
    }
  }
  respond(slot, OK);
}

function fieldTtlsOf({ version, isRedis8 }: ReplicaTraits): ReplicaKind['fieldTtls'] {
  if (version !== undefined) return version >= VALKEY_FIELD_TTLS_SINCE ? 'yes' : 'no';
  return isRedis8 ? 'yes' : 'unknown';
}

/**
 * Reports incompletely dumped keys in the log and in `INFO`, because `redis-cli --rdb` exits with 0 whenever it
 * receives a whole file.
 */
function reportInexact(server: Server, client: number, { inexact }: SentFile): void {
  server.lastDumpInexactKeys = inexact.size;
  if (inexact.size === 0) return;
  const examples = [...inexact]
    .slice(0, LOGGED_KEYS_MAX)
    .map(([key, losses]) => `${describeKey(key)}: ${lossText(losses)}`);
  server.log.warn(
    { client, keys: inexact.size, examples: examples.join('; ') },
    'a dump file lacks parts of some keys: cartwheel backup keeps them',
  );
}

function sync({ server, connection, args, slot }: Call) {
  const known = traitsOf(connection);
  const { supportsEof, wantsFileOnly, content, port } = known;
  const header = args.length === 1 ? '' : `+FULLRESYNC ${server.runId} 0\r\n`;
  connection.requests.runExclusive(slot, () => {
    const reply = new StreamedReply(connection, slot);
    const link = new ReplicaLink(reply, { fieldTtls: fieldTtlsOf(known), supportsEof, acknowledges: args.length > 1 });
    connection.replica = {
      receive: (chunk) => link.input.receive(chunk),
      sentBytes: () => link.sentBytes,
      status: (masterOffset) => (wantsFileOnly ? undefined : `port=${port},${link.status(masterOffset)}`),
    };
    if (server.clients.byId(connection.id) === connection) server.clients.replicas.add(connection);
    connection.requests.markBlocked();
    const sendFile = async (): Promise<SentFile> => {
      const client = new InProcessClient(server, connection);
      const sent = await sendDump(
        client,
        reply,
        { header, content, supportsEof },
        dataDirOf(server.config) ?? tmpdir(),
      );
      if (wantsFileOnly) reportInexact(server, connection.id, sent);
      const needs = sent.moduleTypes.map(moduleNeed).join('; ');
      if (needs !== '')
        server.log.info({ client: connection.id, needs }, 'a server loads this dump file only with modules');
      if (sent.indexes.length > 0)
        server.log.warn(
          { client: connection.id, indexes: sent.indexes.length },
          wantsFileOnly
            ? 'Redis ignores the search indexes in this dump file: only Cartwheel loads them'
            : 'a replica gets search indexes, for which it needs the search module',
        );
      return sent;
    };
    const source = new InProcessSource(server, connection);
    const sending = wantsFileOnly ? sendFile() : link.run(server, connection.id, source, sendFile);
    sending.then(
      () => {
        slot.complete();
        connection.replica = undefined;
        connection.closeAfterReplies();
      },
      (error: unknown) => {
        server.log.warn({ client: connection.id, reason: String(error) }, 'a replica was disconnected');
        slot.complete();
        connection.close('it needs a new dump file');
      },
    );
  });
}

export const replicaCommands: readonly CommandRow[] = [
  {
    name: 'replconf',
    summary: 'Declares the capabilities and options of a SYNC client',
    isForSystem: true,
    run: replconf,
  },
  {
    name: 'sync',
    complexity: 'O(N) with N being the number of keys in the cluster',
    summary: 'Streams an RDB file of the whole cluster, then later writes, to redis-cli --rdb or a Redis replica',
    run: sync,
  },
  {
    name: 'psync',
    complexity: 'O(N) with N being the number of keys in the cluster',
    summary: 'Like SYNC, but starts with the FULLRESYNC reply that Redis replicas expect',
    run: sync,
  },
];
