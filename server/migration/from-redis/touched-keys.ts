/** Finds the keys of a command in the replication stream. */

import type { NodeReply } from '../../client/node-client.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { redisCommand } from '../../protocol/catalog/redis-commands.js';
import { moduleOfCommand } from '../../types/module-commands.js';

/** A key in a database. */
export interface DbKey {
  readonly db: number;
  readonly name: Buffer;
}

/** A pseudo-key that represents all function libraries. */
export const FUNCTIONS: DbKey = { db: -1, name: Buffer.alloc(0) };

const KEYLESS: readonly string[] = ['publish', 'spublish', 'flushall', 'flushdb', 'swapdb', 'script'];
const COLLECTION_GROUPS: readonly string[] = ['hash', 'list', 'set', 'sorted-set', 'stream'];
const NO_KEYS = /no key arguments|invalid arguments/i;

export class TouchedKeys {
  readonly #call: (...words: Buffer[]) => Promise<NodeReply>;
  /** Cached key specs by command name. Undefined if the source must be asked with `COMMAND GETKEYS`. */
  readonly #rows = new Map<string, Parameters<typeof keyPositions>[0] | undefined>();

  /** `call` sends a command to the source. */
  constructor(call: (...words: Buffer[]) => Promise<NodeReply>) {
    this.#call = call;
  }

  /**
   * Returns a command's keys. `name` is lower case and `db` is the selected database. Rejects if the source has to be
   * queried and fails.
   */
  async of(name: string, words: readonly Buffer[], db: number): Promise<readonly DbKey[]> {
    if (name === 'function') return [FUNCTIONS];
    if (KEYLESS.includes(name)) return [];
    // The key of every `XGROUP` subcommand follows the subcommand.
    const names = name === 'xgroup' ? [words[2]] : (this.#knownKeys(name, words) ?? (await this.#queryKeys(words)));
    const other = otherDatabase(name, words);
    return (other === undefined ? [db] : [db, other]).flatMap((each) => names.map((key) => ({ db: each, name: key })));
  }

  #knownKeys(name: string, words: readonly Buffer[]): readonly Buffer[] | undefined {
    const module = moduleOfCommand(name);
    if (module !== undefined) return module.keys?.[name]?.(words) ?? [words[1]];
    if (!this.#rows.has(name)) {
      const row = redisCommand(name);
      const isPlain = row?.keys !== undefined && !row.flags.includes('movablekeys');
      this.#rows.set(name, isPlain ? { ...row, name, summary: '', complexity: '', run: undefined } : undefined);
    }
    const row = this.#rows.get(name);
    const positions = row && keyPositions(row, words);
    return positions === undefined || positions.length === 0 ? undefined : positions.map((at) => words[at]);
  }

  async #queryKeys(words: readonly Buffer[]): Promise<readonly Buffer[]> {
    const reply = await this.#call(Buffer.from('COMMAND'), Buffer.from('GETKEYS'), ...words);
    if (reply instanceof Error && !NO_KEYS.test(reply.message)) throw reply;
    return Array.isArray(reply) ? reply.filter((key) => Buffer.isBuffer(key)) : [];
  }
}

const collectionCommands = new Map<string, boolean>();

/** Whether a command works only on hashes, lists, sets, sorted sets, streams or the type of a module. */
export function isCollectionCommand(name: string): boolean {
  const known =
    collectionCommands.get(name) ??
    (moduleOfCommand(name) !== undefined || COLLECTION_GROUPS.includes(redisCommand(name)?.group ?? ''));
  collectionCommands.set(name, known);
  return known;
}

/** Returns the destination database of `MOVE key db` or `COPY from to DB db`. */
function otherDatabase(name: string, words: readonly Buffer[]): number | undefined {
  if (name === 'move') return Number(words[2]);
  if (name !== 'copy') return undefined;
  const at = words.findIndex((word, index) => index > 2 && word.toString('latin1').toLowerCase() === 'db');
  return at < 0 ? undefined : Number(words[at + 1]);
}

export function keyOfId(id: string): DbKey {
  const at = id.indexOf(' ');
  return { db: Number(id.slice(0, at)), name: Buffer.from(id.slice(at + 1), 'latin1') };
}

/** A string that identifies a key. */
export function keyId({ db, name }: DbKey): string {
  return `${db} ${name.toString('latin1')}`;
}
