/** A client whose replies can be compared between two keys with the same value. */
import assert from 'node:assert';
import { RawConnection } from '../raw-connection.js';
import { type ReplyTree, repliesIn, treeOf } from '../reply-tree.js';
import { pipelineOf } from '../request.js';
import { FAR_MS } from './command-lines.js';

const READ_ALL: Readonly<Record<string, string>> = {
  '+none': 'EXISTS $key',
  '+string': 'GETRANGE $key 0 -1',
  '+hash': 'HGETALL $key',
  '+set': 'SMEMBERS $key',
  '+zset': 'ZRANGE $key 0 -1 WITHSCORES',
  '+list': 'LRANGE $key 0 -1',
  '+stream': 'XRANGE $key - +',
  '+array': 'ARSCAN $key 0 999',
};
const UNORDERED = /^(HKEYS|HVALS|[HSZ]SCAN|.RAND\w+|SMEMBERS|SPOP|SINTER|SUNION|SDIFF) /;
/** Replies with times, or with sizes in memory. */
const MEASURED = /^(P?TTL|OBJECT IDLETIME|MEMORY USAGE|DEBUG OBJECT|XINFO CONSUMERS) /;

export interface KeyValue {
  readonly type: string;
  readonly expiry: number | 'relative';
  readonly content: ReplyTree;
}

export class KeyClient {
  private constructor(
    private readonly connection: RawConnection,
    readonly db: number,
  ) {}

  static async open(port: number, db: number): Promise<KeyClient> {
    const client = new KeyClient(await RawConnection.open(port), db);
    await client.run(`SELECT ${db}`);
    return client;
  }

  /** Sends a pipeline. Errors are returned as replies. */
  async send(...lines: readonly string[]): Promise<ReplyTree[]> {
    const { bytes, end } = await this.connection.exchange(pipelineOf(lines));
    assert.equal(end, 'open', `no reply to ${lines}`);
    return repliesIn(bytes).map(treeOf);
  }

  /** Sends a pipeline that must succeed, and returns the last reply. */
  async run(...lines: readonly string[]): Promise<ReplyTree> {
    const replies = await this.send(...lines);
    for (const [at, reply] of replies.entries()) assert.doesNotMatch(`${reply}`, /^-[A-Z]/, `${lines[at]}: ${reply}`);
    return replies[replies.length - 1];
  }

  async read(key: string): Promise<KeyValue> {
    const [type, expiry] = (await this.send(`TYPE ${key}`, `PEXPIRETIME ${key}`)).map(String);
    const expiryMs = Number(expiry.slice(1));
    const line = READ_ALL[type].replace('$key', key);
    const content = comparable(line, await this.run(line));
    return { type: type.slice(1), expiry: expiryMs > 0 && expiryMs < FAR_MS ? 'relative' : expiryMs, content };
  }

  close(): void {
    this.connection.close();
  }
}

/** Removes from the reply to `line` what the key's value does not determine. */
export function comparable(line: string, reply: ReplyTree): ReplyTree {
  if (MEASURED.test(line)) return `${reply}`.replaceAll(/:\d\w*/g, ':n');
  // With `reconcile siblings`, GET returns a context token and all values, of which the twin has the newest.
  if (line.startsWith('GET ') && typeof reply !== 'string') return reply[1].slice(0, 1);
  if (typeof reply === 'string') return reply;
  if (line.startsWith('HGETALL '))
    return reply.flatMap((name, at) => (at % 2 ? [] : `${name}=${reply[at + 1]}`)).sort();
  return UNORDERED.test(line) ? reply.flat().sort() : reply;
}

/** Quotes a binary string as one word of a command line. */
export function quoted(bytes: ReplyTree): string {
  return `"${Buffer.from(`${bytes}`, 'latin1').toString('hex').replaceAll(/../g, '\\x$&')}"`;
}
