/** The indexes of the cluster: its replicated definitions, parsed. Names are binary strings. */

import { createHash } from 'node:crypto';
import type { Failure } from '../../../cluster/failure.js';
import type { Keyspaces } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { LeaderView } from '../../../cluster/quorum/eligibility/leader-view.js';
import type { Databases } from '../../../cluster/replicated-config/databases/databases.js';
import { argumentsOf, type IndexDefinitions } from '../../../cluster/replicated-config/index-definitions.js';
import type { Sites } from '../../../cluster/sites/sites.js';
import type { IndexDefinition } from '../definition/definition.js';
import { INDEX_NAME_BYTES_MAX, INDEXES_MAX } from '../limits.js';
import { SearchError } from '../search-error.js';
import { Shards } from './shards.js';

export interface RegisteredIndex {
  readonly definition: IndexDefinition;
  /**
   * Equal on all nodes that agree on the definition and the database. Every flush of that database changes it. Equal
   * definitions have the same content, so creating one twice does not.
   */
  readonly id: string;
  /** The stored database that is database 0 now. */
  readonly db: number;
  readonly shards: Shards;
}

interface RegistryNode {
  readonly indexDefinitions: IndexDefinitions;
  readonly databases: Pick<Databases, 'stored' | 'flushedUpTo'>;
  readonly keyspaces: Keyspaces;
  readonly routes: { readonly partitionCount: number };
  readonly leaders: Pick<LeaderView, 'checkStall' | 'stalls'>;
  readonly sites: Pick<Sites, 'sendIndex'> | undefined;
}

interface Entry {
  readonly text: Buffer;
  /** The stored database and its watermark. */
  readonly database: string;
  /** Undefined if the text does not parse. */
  readonly index: RegisteredIndex | undefined;
}

export const INDEX_EXISTS = 'Index already exists';
const DIGEST_CHARACTERS = 22;

export class IndexRegistry {
  readonly #definitions: IndexDefinitions;
  readonly #listeners: (() => void)[] = [];
  #entries = new Map<string, Entry>();
  #list: readonly RegisteredIndex[] = [];
  /** The stalls of this node after which `find` has heard from the others. */
  #stalls = 0;

  /** `parse` takes the arguments of `FT.CREATE` from the name on, and throws `SearchError`. */
  constructor(
    private readonly node: RegistryNode,
    private readonly parse: (args: readonly Buffer[]) => IndexDefinition,
    private readonly log: Log,
  ) {
    this.#definitions = node.indexDefinitions;
    this.#definitions.onChange(() => this.#update());
    this.#update();
  }

  /** As far as this node knows. Use `find` before telling a client that an index does not exist. */
  get(name: string): RegisteredIndex | undefined {
    return this.#entries.get(name)?.index;
  }

  /** Sorted by name, as far as this node knows. Every change replaces the array, and keeps the unchanged items. */
  list(): readonly RegisteredIndex[] {
    return this.#list;
  }

  /** Calls `listener` synchronously whenever `list` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Fetches the changes that this node has missed. Fails if it cannot reach half of the nodes. */
  sync(): Promise<Failure | undefined> {
    return this.#definitions.sync();
  }

  /** Like `get`, but asks the other nodes if the index is unknown, or if this node has just returned or stalled. */
  async find(name: string): Promise<RegisteredIndex | Failure | undefined> {
    if (this.#definitions.mayBeStale) await this.#definitions.whenLinksSynced();
    this.node.leaders.checkStall();
    const { stalls } = this.node.leaders;
    const failure = this.get(name) === undefined || stalls > this.#stalls ? await this.sync() : undefined;
    if (failure === undefined) this.#stalls = Math.max(this.#stalls, stalls);
    return this.get(name) ?? failure;
  }

  /**
   * Resolves once all reachable nodes have the index on disk. Of concurrent creations through different nodes, the
   * latest wins. Another one succeeds too if its definition is equal, or if it has not met the winner yet.
   */
  async create({ name, args }: IndexDefinition): Promise<Failure | SearchError | undefined> {
    if (name.length > INDEX_NAME_BYTES_MAX)
      return new SearchError(`ERR the name of an index must not exceed ${INDEX_NAME_BYTES_MAX} bytes`);
    const found = await this.find(name);
    if (this.get(name) !== undefined) return new SearchError(INDEX_EXISTS);
    if (found !== undefined && 'code' in found) return found;
    if (this.#list.length >= INDEXES_MAX) return new SearchError(`ERR at most ${INDEXES_MAX} indexes can exist`);
    const stored = this.#set(name, args);
    const own = this.#entries.get(name)?.text;
    const failure = await stored;
    const winner = this.#entries.get(name)?.text;
    return failure ?? (own && winner && !own.equals(winner) ? new SearchError(INDEX_EXISTS) : undefined);
  }

  /**
   * Call after `find`. Resolves once no reachable node has the index. It needs as many nodes as `create`, because clients
   * drop an index to create it again.
   */
  async drop(name: string): Promise<Failure | undefined> {
    return (await this.sync()) ?? this.#set(name, undefined);
  }

  /** Other sites get the change before the client's next write, which may be redis-om's record of it. */
  async #set(name: string, args: readonly Buffer[] | undefined): Promise<Failure | undefined> {
    const failure = await this.#definitions.set(name, args);
    if (failure === undefined) await this.node.sites?.sendIndex(name);
    return failure;
  }

  #update(): void {
    const { databases, keyspaces, routes } = this.node;
    const db = databases.stored(0);
    const database = `${db}.${databases.flushedUpTo(db)}`;
    const before = this.#entries;
    this.#entries = new Map();
    for (const [name, text] of this.#definitions.texts().sort(([a], [b]) => (a < b ? -1 : 1))) {
      const known = before.get(name);
      const isSame = known !== undefined && (known.text === text || known.text.equals(text));
      if (isSame && known.database === database) {
        this.#entries.set(name, { ...known, text });
        continue;
      }
      const definition = isSame ? known.index?.definition : this.#parsed(name, text);
      const index = definition && {
        definition,
        id: `${digestOf(text)}.${database}`,
        db,
        shards: new Shards(keyspaces, definition.prefixes, routes.partitionCount),
      };
      this.#entries.set(name, { text, database, index });
    }
    const list = [...this.#entries.values()].flatMap(({ index }) => index ?? []);
    if (list.length === this.#list.length && list.every((index, at) => index === this.#list[at])) return;
    this.#list = list;
    for (const listener of this.#listeners) listener();
  }

  #parsed(name: string, text: Buffer): IndexDefinition | undefined {
    try {
      const args = argumentsOf(text);
      if (args?.[0]?.toString('latin1') !== name) throw new SearchError('its stored form is malformed');
      return this.parse(args);
    } catch (error) {
      // The definition is on every disk, so even a bug in the parser must not stop the node.
      const fields = { index: name, reason: (error as Error).message };
      this.log.error(fields, 'an index is ignored, because its definition is invalid: FT.CREATE replaces it');
      return undefined;
    }
  }
}

function digestOf(text: Buffer): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, DIGEST_CHARACTERS);
}
