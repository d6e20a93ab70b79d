/** Which keys a command of the source concerns. */
import { keyPositions } from '../catalogue/described-command.js';
import { type RedisCommand, redisCommand } from '../catalogue/redis-commands.js';
import type { NodeReply } from '../dump-files/node-client.js';
import { type SourceCommand, wordsOf } from './source-parser.js';

/** A key in a database. */
export interface PlacedKey {
  readonly db: number;
  readonly name: Buffer;
}

/** `all`: it concerns every key, or it is not known which. */
export type Touched = readonly PlacedKey[] | 'all';

const ABOUT_ALL: readonly string[] = ['flushall', 'flushdb', 'swapdb'];
const KEYLESS: readonly string[] = ['multi', 'exec', 'select', 'ping', 'replconf', 'publish', 'spublish', 'function'];

export class TouchedKeys {
  readonly #ask: (...words: Buffer[]) => Promise<NodeReply>;
  readonly #rows = new Map<string, RedisCommand | undefined>();

  /** `ask`: of the source, which knows commands that others do not. */
  constructor(ask: (...words: Buffer[]) => Promise<NodeReply>) {
    this.#ask = ask;
  }

  /** `db`: in which the first of them runs. */
  async of(commands: readonly Pick<SourceCommand, 'name' | 'bytes'>[], db: number): Promise<Touched> {
    const touched: PlacedKey[] = [];
    let selected = db;
    for (const command of commands) {
      if (ABOUT_ALL.includes(command.name)) return 'all';
      if (command.name === 'select') selected = Number(wordsOf(command)[1]);
      if (KEYLESS.includes(command.name)) continue;
      const words = wordsOf(command);
      for (const name of await this.#keysOf(command.name, words)) {
        touched.push({ db: selected, name });
        const other = otherDatabase(command.name, words);
        if (other !== undefined) touched.push({ db: other, name });
      }
    }
    return touched;
  }

  async #keysOf(name: string, words: readonly Buffer[]): Promise<readonly Buffer[]> {
    if (!this.#rows.has(name)) this.#rows.set(name, redisCommand(name));
    const row = this.#rows.get(name);
    const isPlain = row?.keys !== undefined && !row.flags.includes('movablekeys');
    const positions = isPlain ? keyPositions({ ...row, name, summary: '', complexity: '', run: undefined }, words) : [];
    if (positions !== undefined && positions.length > 0) return positions.map((at) => words[at]);
    const reply = await this.#ask(Buffer.from('COMMAND'), Buffer.from('GETKEYS'), ...words);
    return Array.isArray(reply) ? reply.filter((key) => Buffer.isBuffer(key)) : [];
  }
}

/** `MOVE key db`, and `COPY from to DB db`. */
function otherDatabase(name: string, words: readonly Buffer[]): number | undefined {
  if (name === 'move') return Number(words[2]);
  if (name !== 'copy') return undefined;
  const at = words.findIndex((word, index) => index > 2 && word.toString('latin1').toLowerCase() === 'db');
  return at < 0 ? undefined : Number(words[at + 1]);
}

export function keyOfId(id: string): PlacedKey {
  const at = id.indexOf(' ');
  return { db: Number(id.slice(0, at)), name: Buffer.from(id.slice(at + 1), 'latin1') };
}

/** The same for the same key, and for no other. */
export function keyId({ db, name }: PlacedKey): string {
  return `${db} ${name.toString('latin1')}`;
}
