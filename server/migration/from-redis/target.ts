/**
 * The cluster that receives the copy: connections that are reopened when a node dies, and what is known about its keys.
 */

import { setTimeout } from 'node:timers/promises';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import { KeyImport } from '../import-export/import-keys.js';
import { shownName } from '../import-export/key-report.js';
import { LeftBehind } from '../import-export/left-behind.js';
import { FatalFollowError } from './errors.js';
import { ExpiryGuard } from './expiry-guard.js';
import type { KeyspaceRule } from './following.js';
import type { OwnKeys } from './own-keys.js';
import { RefusedKeys } from './refused-keys.js';
import { type DbKey, FUNCTIONS } from './touched-keys.js';

const PAUSE_MS = 500;

/** Replayed commands and full values use separate connections. */
export type ConnectionUse = 'commands' | 'values';

export class ClusterTarget {
  readonly expiry: ExpiryGuard = new ExpiryGuard();
  readonly refused: RefusedKeys;
  /** The cluster's pre-existing keys. Set only in a merge. */
  own: OwnKeys | undefined;
  /** Why the last connection attempt failed, or undefined if it succeeded. */
  lastError: string | undefined;
  readonly #open: (use: ConnectionUse) => Promise<NodeClient>;
  readonly #keyspaces: readonly KeyspaceRule[];
  #client: NodeClient | undefined;
  #opening: Promise<NodeClient> | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #importing: { readonly client: NodeClient; readonly keys: KeyImport } | undefined;
  readonly #imports: KeyImport[] = [];
  #isClosed = false;

  /** `open` rejects if no node can be reached now. `keyspaces` has the longest prefix first. */
  constructor(
    open: (use: ConnectionUse) => Promise<NodeClient>,
    keyspaces: readonly KeyspaceRule[] = [],
    refused: RefusedKeys = new RefusedKeys(),
    readonly leftBehind: LeftBehind = new LeftBehind(),
    readonly skipsModules = false,
  ) {
    this.#open = open;
    this.#keyspaces = keyspaces;
    this.refused = refused;
  }

  /** Number of keys written as full values rather than by replaying commands. */
  get keysWritten(): number {
    return this.#imports.reduce((sum, { counts }) => sum + counts.written, 0);
  }

  keyspaceOf({ name }: DbKey): KeyspaceRule | undefined {
    return this.#keyspaces.find(({ prefix }) => name.toString('latin1', 0, prefix.length) === prefix);
  }

  /** The connection for commands. Waits until a node can be reached. */
  async client(): Promise<NodeClient> {
    if (this.#client?.isOpen) return this.#client;
    // The followers of several masters share one connection attempt.
    this.#opening ??= this.#connect('commands').finally(() => {
      this.#opening = undefined;
    });
    this.#client = await this.#opening;
    return this.#client;
  }

  /** Runs an idempotent command in a database, and retries it after a lost connection or a transient error. */
  async call(db: number, ...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    for (;;) {
      const client = await this.client();
      try {
        // If the database does not exist, the command must not run in the previous one.
        const selected = await client.call('SELECT', `${db}`);
        if (selected instanceof Error) return selected;
        return await withRetries(
          async () => (await Promise.all([client.call('SELECT', `${db}`), client.call(...words)]))[1],
        );
      } catch (error) {
        if (client.isOpen) throw error;
      }
    }
  }

  /** Serializes work that uses `keys`: all masters share one import. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  /**
   * Returns the import that overwrites keys with complete values, recreating it after a lost connection. Call only
   * inside `exclusively`.
   */
  async keys(): Promise<KeyImport> {
    if (!this.#importing?.client.isOpen) {
      const client = await this.#connect('values');
      const keys = new KeyImport(client, true, 'source');
      keys.onRefused = (entry, reason) => {
        if (entry.kind === 'module') this.omitModuleValue(entry, reason);
        else this.refused.add(entry.kind === 'key' ? entry : FUNCTIONS, reason);
      };
      this.#importing = { client, keys };
      this.#imports.push(keys);
    }
    return this.#importing.keys;
  }

  /** Records a key of a module's type, which makes the copy incomplete unless such keys are skipped. */
  omitModuleValue(key: DbKey, reason: string): void {
    if (this.skipsModules) this.leftBehind.add(`the module value ${shownName(key.name)} in database ${key.db}`);
    else this.refused.add(key, reason);
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.close();
    this.#importing?.client.close();
  }

  async #connect(use: ConnectionUse): Promise<NodeClient> {
    for (;;) {
      if (this.#isClosed) throw new FatalFollowError('the copy has ended');
      try {
        const client = await this.#open(use);
        this.lastError = undefined;
        return client;
      } catch (error) {
        if (error instanceof FatalFollowError) throw error;
        this.lastError = error instanceof Error ? error.message : String(error);
      }
      await setTimeout(PAUSE_MS);
    }
  }
}
