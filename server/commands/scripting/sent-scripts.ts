/**
 * Scripts that run at another node than that of their client (`cluster/coordinator/transaction/sending.ts`). Little-endian; append-only.
 *
 * ```
 *   request  database u32 | resp u8 | rights u8 | SHA-1 20 | keys u32 | count u32 | count × (length u32 | key or argument)
 *                 rights 1: it writes nothing; 2: it writes also without memory
 *   answer   length u32 | reply | count u32 | count × (kind u8 | length u32 | channel | length u32 | message)
 * ```
 *
 * The node of the client sends the messages, so that they keep their order with what the client publishes next.
 */
import type { Guest } from '../../../cluster/coordinator/transaction/guests.js';
import type { Portable } from '../../../cluster/coordinator/transaction/joint-operation.js';
import { SENT_BYTES_MAX } from '../../../cluster/coordinator/transaction/limits.js';
import { TOPIC_KINDS } from '../../../cluster/messages/topics.js';
import { FieldReader, FieldWriter, readable, readEach } from '../../../cluster/wire/byte-fields.js';
import type { ClientConnection } from '../../net/connection.js';
import type { Outgoing } from '../../net/transaction.js';
import { scriptHeading } from '../../scripting/headings.js';
import type { Server } from '../../server.js';
import { type AskedScript, ScriptOperation } from './script-operation.js';

const SHA_BYTES = 20;
const LENGTH_BYTES = 4;
const HEADER_BYTES = 14 + SHA_BYTES;
const IS_READONLY = 1;
const WRITES_ANYWAY = 2;
const EVALSHA = Buffer.from('evalsha');
const TOO_LONG = 'ERR the script has run, but its reply is longer than a client may have waiting';

/** Undefined: it has to run here, because this node looks at its commands, or knows something that it needs. */
export function portableScript(
  server: Server,
  connection: ClientConnection,
  { script, keys, args, resp, isReadonly, writesAnyway }: AskedScript,
  operation: ScriptOperation,
): Portable | undefined {
  const { login, tracker, follows, selected } = connection;
  const isWatched = tracker !== undefined || server.monitors.isOn || server.events.areOn;
  if (isWatched || !login.isUnrestricted || follows !== undefined || script.functionName !== undefined)
    return undefined;
  const bytes = keys.reduce(plusWord, args.reduce(plusWord, HEADER_BYTES));
  if (bytes > SENT_BYTES_MAX) return undefined;
  return {
    request: () => {
      const words = [...keys, ...args];
      const writer = new FieldWriter(bytes).u32(selected).u8(resp);
      writer.u8((isReadonly ? IS_READONLY : 0) + (writesAnyway ? WRITES_ANYWAY : 0));
      writer.hex(script.sha, SHA_BYTES).u32(keys.length).u32(words.length);
      for (const word of words) writer.bytes(word);
      return writer.finish();
    },
    answered: (answer) => {
      const read = readable(() => readAnswer(new FieldReader(answer)));
      if (read !== undefined) operation.ranElsewhere(read.reply, read.published);
      return read !== undefined;
    },
  };
}

function plusWord(bytes: number, { length }: Buffer): number {
  return bytes + LENGTH_BYTES + length;
}

/** From now on this node runs scripts of others. `standIn` makes a connection for them. */
export function receiveScripts(server: Server, standIn: () => ClientConnection): void {
  /** By database. */
  const connections = new Map<number, ClientConnection>();
  const connectionIn = (selected: number): ClientConnection => {
    const known = connections.get(selected);
    if (known !== undefined) return known;
    const connection = standIn();
    // The node of the client has seen that its user may do everything.
    server.access.trust(connection.login);
    connection.selected = selected;
    connections.set(selected, connection);
    return connection;
  };
  server.node.guests.receiveBy(async (request) => {
    const { config, events, node, pause } = server;
    const read = readable(() => readRequest(new FieldReader(request)));
    // What holds for the clients of this node does not hold for those of others.
    const isApart = events.areOn || pause.isOn || node.evictor.isOutOfMemory;
    if (read === undefined || isApart || read.selected >= config.databases) return undefined;
    const { selected, sha, ...rest } = read;
    const text = node.scripts.get(sha) ?? (await node.scripts.find(sha));
    const heading = text && scriptHeading({ sha, text });
    if (typeof heading !== 'object') return undefined;
    const command = [EVALSHA, Buffer.from(sha)];
    return guestOf(new ScriptOperation(server, connectionIn(selected), { ...rest, script: heading.script, command }));
  });
}

function guestOf(operation: ScriptOperation): Guest {
  const { wanted, run, reply } = operation;
  const answer: Guest['answer'] = (failure) => {
    const error = operation.ended(failure, undefined);
    const published = error === undefined ? operation.outbox : [];
    if (error !== undefined || reply.isOverfull) {
      reply.clear();
      reply.error(error ?? TOO_LONG);
    }
    const writer = new FieldWriter().bytes(reply.takeAll()).u32(published.length);
    reply.clear();
    for (const { kind, channel, message } of published)
      writer.u8(TOPIC_KINDS.indexOf(kind)).text(channel).bytes(message);
    return writer.finish();
  };
  return { wanted, run, answer };
}

function readRequest(reader: FieldReader) {
  const [selected, resp, rights] = [reader.u32(), reader.u8(), reader.u8()];
  const [sha, keyCount] = [reader.hex(SHA_BYTES), reader.u32()];
  const words = readEach(reader, () => reader.bytes());
  reader.end();
  return {
    selected,
    sha,
    keys: words.slice(0, keyCount),
    args: words.slice(keyCount),
    resp: resp === 3 ? 3 : 2,
    isReadonly: (rights & IS_READONLY) !== 0,
    writesAnyway: (rights & WRITES_ANYWAY) !== 0,
  } as const;
}

function readAnswer(reader: FieldReader): { readonly reply: Buffer; readonly published: readonly Outgoing[] } {
  const reply = reader.bytes();
  const published = readEach(reader, (): Outgoing => {
    const kind = TOPIC_KINDS[reader.u8()] === 'shard' ? 'shard' : 'channel';
    return { kind, channel: reader.text(), message: reader.bytes() };
  });
  reader.end();
  return { reply, published };
}
