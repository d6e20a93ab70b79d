/**
 * Detects a flush or a swap of databases during an export or an import. Neither shows in the replies for single keys.
 */

import { withRetries } from '../../client/retry.js';
import type { CommandClient } from './export-keys.js';

interface Stamps {
  readonly swap: string;
  readonly flushes: readonly string[];
}

export class DatabaseWatch {
  readonly #node: CommandClient;
  readonly #before: Stamps | Error;

  private constructor(node: CommandClient, before: Stamps | Error) {
    this.#node = node;
    this.#before = before;
  }

  static async begin(node: CommandClient): Promise<DatabaseWatch> {
    return new DatabaseWatch(node, await readStamps(node));
  }

  /** The error that prevents detection, if any: the user lacks permission, or the node runs an earlier release. */
  get refusal(): string | undefined {
    return this.#before instanceof Error ? this.#before.message : undefined;
  }

  /** Describes any change since `begin`, such as "database 3 was flushed". Returns undefined if none was detected. */
  async change(): Promise<string | undefined> {
    const before = this.#before;
    if (before instanceof Error) return undefined;
    const now = await readStamps(this.#node);
    if (now instanceof Error) throw now;
    if (now.swap !== before.swap) return 'databases were swapped';
    const flushed = now.flushes.flatMap((stamp, db) => (stamp === before.flushes[db] ? [] : [db]));
    if (flushed.length === 0) return undefined;
    if (flushed.length === 1) return `database ${flushed[0]} was flushed`;
    return `${flushed.length === now.flushes.length ? 'all databases' : `databases ${flushed.join(', ')}`} were flushed`;
  }
}

async function readStamps(node: CommandClient): Promise<Stamps | Error> {
  const reply = await withRetries(() => node.call('DYNAMO', 'DATABASES'));
  if (reply instanceof Error) return reply;
  const [swap, flushes] = reply as [Buffer, Buffer[]];
  return { swap: String(swap), flushes: flushes.map(String) };
}
