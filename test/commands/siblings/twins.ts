/**
 * Runs a request on a key with siblings in database 0, and on its twin in database 1: the same value without siblings.
 */
import assert from 'node:assert';
import type { ReplyTree } from '../reply-tree.js';
import { TYPE_SCRIPT } from './command-lines.js';
import { type Conflict, leavesOnlyHeader, serialLinesOf } from './conflicts.js';
import { comparable, type KeyClient, type KeyValue, quoted } from './key-client.js';
import { ROLES, type Rows, type Stage } from './stage.js';

const FORMS = ['alone', 'in MULTI', 'in a script'] as const;
export interface Route {
  readonly role: (typeof ROLES)[number];
  readonly form: (typeof FORMS)[number];
}
export const ROUTES: readonly Route[] = ROLES.flatMap((role) => FORMS.map((form) => ({ role, form })));

const DATABASES = [0, 1];
const LIBRARY = `#!lua name=twins
redis.register_function{function_name='type', callback=function(KEYS) ${TYPE_SCRIPT} end, flags={'no-writes'}}`;

export interface Pair {
  readonly value: KeyValue;
  readonly isOnlyHeader: boolean;
  /** By database. */
  readonly rows: readonly Rows[];
}

export class Twins {
  private constructor(
    private readonly stage: Stage,
    /** By role and database. */
    readonly clients: readonly (readonly KeyClient[])[],
    /** By database: clients of the server that receives `MIGRATE` and `RESTORE`. */
    private readonly targets: readonly KeyClient[],
    private readonly words: Readonly<Record<string, string>>,
  ) {}

  static async open(stage: Stage): Promise<Twins> {
    const clients = await Promise.all(
      stage.nodes.map((live) => Promise.all(DATABASES.map((db) => stage.connect(live, db)))),
    );
    const targets = await Promise.all(DATABASES.map((db) => stage.connect(stage.writers[0], db + DATABASES.length)));
    const script = quoted(TYPE_SCRIPT);
    let sha = '';
    for (const [client] of clients)
      sha = `${await client.run(`FUNCTION LOAD REPLACE ${quoted(LIBRARY)}`, `SCRIPT LOAD ${script}`)}`;
    const payload = quoted(await targets[0].run('SADD payload restored', 'DUMP payload'));
    return new Twins(stage, clients, targets, { script, sha, payload, port: `${stage.writers[0].port}` });
  }

  /** The twin is restored from a dump. It must read like the key, and like the result of `serialLinesOf`. */
  async pairOf(conflict: Conflict): Promise<Pair> {
    const { stage } = this;
    const [[client]] = this.clients;
    const rows = await stage.rowsOfConflict(conflict);
    const isOnlyHeader = leavesOnlyHeader(conflict);
    const value = await readKey(client, await this.#planted(rows), isOnlyHeader);
    const dump = await client.run(`DUMP ${await this.#planted(rows)}`);
    const restore = `RESTORE $key ${Math.max(0, Number(value.expiry))} ${quoted(dump)} ABSTTL`;
    const twin = await stage.rowsAfter(dump === '$-1' ? [] : [restore]);
    const serial = serialLinesOf(conflict);
    for (const expected of serial ? [twin, await stage.rowsAfter(serial)] : [twin])
      assert.deepEqual({ conflict, ...value }, { conflict, ...(await client.read(await this.#planted(expected))) });
    return { value, isOnlyHeader, rows: [rows, twin] };
  }

  /** Returns, for the key and for its twin, the reply and the values that the request leaves. */
  outcomes({ rows, isOnlyHeader }: Pair, line: string, { role, form }: Route): Promise<unknown[]> {
    const prefix = this.stage.newName();
    const running = this.clients[ROLES.indexOf(role)].map(async (client, db) => {
      const [key, target] = [`${prefix}key`, this.targets[db]];
      const words: Record<string, string> = { ...this.words, db: `${target.db}` };
      const request = line.replaceAll(/\$(\w*)/g, (_, word: string) => words[word] ?? prefix + word);
      if (line.includes('$names')) await client.run(`RPUSH ${prefix}names key`);
      await this.stage.plant(db, key, rows[db]);
      const reply = await send(client, request, key, form);
      const outcome: unknown[] = [];
      if (line.startsWith('DUMP')) {
        const [payload, ...rest] = typeof reply === 'string' ? [reply] : reply;
        outcome.push(await target.send(`RESTORE ${key} 0 ${quoted(payload)}`), rest[0]);
      } else outcome.push(comparable(line, reply));
      if (line.startsWith('WATCH')) outcome.push(await client.send('MULTI', `EXISTS ${key}`, 'EXEC'));
      if (/^(DUMP|MIGRATE)/.test(line)) outcome.push(await target.read(key));
      if (line.startsWith('MOVE'))
        await client.run(`SELECT ${target.db}`, `COPY ${key} ${prefix}new DB ${db}`, `SELECT ${db}`);
      if (/\$new|^MOVE/.test(line)) outcome.push(await client.read(`${prefix}new`));
      outcome.push(await readKey(client, key, isOnlyHeader));
      // Leftover keys would slow the test down: each sweep visits all collections with concurrent headers.
      await client.run(`DEL ${key} ${prefix}new`);
      return outcome;
    });
    return Promise.all(running);
  }

  async #planted(rows: Rows): Promise<string> {
    const key = this.stage.newName();
    await this.stage.plant(0, key, rows);
    return key;
  }
}

/** With `mayBeOnlyHeader`, a collection without elements reads as absent. */
async function readKey(client: KeyClient, key: string, mayBeOnlyHeader: boolean): Promise<KeyValue> {
  const value = await client.read(key);
  return mayBeOnlyHeader && value.content.length === 0 ? client.read(`${key}:absent`) : value;
}

async function send(client: KeyClient, request: string, key: string, form: Route['form']): Promise<ReplyTree> {
  if (form === 'alone') return (await client.send(request))[0];
  if (form === 'in a script')
    return (await client.send(`EVAL "return redis.pcall(unpack(ARGV))" 1 ${key} ${request}`))[0];
  const [, queued, replies] = await client.send('MULTI', request, 'EXEC');
  return queued === '+QUEUED' && typeof replies !== 'string' ? replies[0] : [queued, replies];
}
