/** Builds RDB files with the data of modules, and a source that sends them. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { ExecutionContext } from 'ava';
import RedisParser from 'redis-parser';
import { encodeLength, longLength } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { bulk, bulks } from '../../commands/live-server.js';

const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const REPLICATION_ID = 'a'.repeat(40);

export type Part = number | bigint | string | { readonly double: number };

export const text = (value: string): number[] => [...encodeLength(value.length), ...Buffer.from(value, 'latin1')];

function encodePart(part: Part): number[] {
  if (typeof part === 'string') return [5, ...text(part)];
  if (typeof part !== 'object') return [2, ...longLength(BigInt(part))];
  return [4, ...Buffer.from(Float64Array.of(part.double).buffer)];
}

export function moduleValue(type: string, parts: readonly Part[], encoding = 0): number[] {
  const name = [...type].reduce((sum, char) => (sum << 6n) | BigInt(CHARS.indexOf(char)), 0n);
  return [...longLength((name << 10n) | BigInt(encoding)), ...parts.flatMap(encodePart), 0];
}

export function moduleData(type: string, parts: readonly Part[], encoding = 0): number[] {
  return [247, ...moduleValue(type, [1, ...parts], encoding)];
}

/** A file with these entries, and the key `k`. */
export function fileWith(entries: readonly number[]): Buffer {
  return Buffer.from([...Buffer.from('REDIS0012'), ...entries, 0, ...text('k'), ...text('v'), 255, ...Buffer.alloc(8)]);
}

/** The sort position of a field that is not sortable: -1. */
export const UNSORTED: bigint = 2n ** 64n - 1n;

interface IndexParts {
  readonly flags?: number;
  readonly on?: string;
  readonly filter?: string;
  /** The stop words, synonyms, timeout and aliases. */
  readonly tail?: readonly Part[];
}

/** The parts of an index of RediSearch, whose prefix is its name and a colon. */
export function indexParts(encoding: number, name: string, fields: readonly Part[][], more: IndexParts = {}): Part[] {
  const { flags = 0x53, on = 'HASH', filter, tail = [0, 0] } = more;
  const rule = [`${on}\0`, 1, `${name}:\0`, ...(filter ? [1, `${filter}\0`] : [0]), 0, 0, 0, { double: 1 }, 0];
  return [`${name}\0`, flags, fields.length, ...fields.flat(), ...rule, ...(encoding >= 24 ? [0] : []), ...tail];
}

export function redisearchData(encoding: number, ...indexes: readonly Part[][]): number[] {
  return moduleData('ft_index0', [indexes.length, ...indexes.flat()], encoding);
}

/** Starts a source that replies by command name, and returns its URL. */
export async function startSource(t: ExecutionContext, replies: Readonly<Record<string, string>>): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    const returnReply = ([name, word]: string[]): void => {
      if (word !== 'ACK') socket.write(replies[name] ?? '+OK\r\n', 'latin1');
    };
    const parser = new RedisParser({ returnReply, returnError: () => undefined });
    socket.on('data', (chunk: Buffer) => parser.execute(chunk)).on('error', () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `redis://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The replies of a master that sends a snapshot and then commands, whose words are separated by spaces. */
export function masterReplies(file: Buffer, commands: readonly string[]): Record<string, string> {
  const stream = commands.map((line) => bulks(...line.split(' '))).join('');
  return {
    PSYNC: `+FULLRESYNC ${REPLICATION_ID} 0\r\n$${file.length}\r\n${file.toString('latin1')}${stream}`,
    INFO: bulk(`role:master\r\nmaster_replid:${REPLICATION_ID}\r\nmaster_repl_offset:${stream.length}\r\n`),
  };
}
