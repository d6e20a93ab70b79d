/** Cluster-wide state of replication from a Redis source. While it is active, the cluster is read-only for clients. */

import { randomBytes } from 'node:crypto';
import type { Failure } from '../../../cluster/failure.js';
import type { ReplicatedConfig } from '../../../cluster/replicated-config/replicated-config.js';
import { SOURCE_ENTRY } from '../../../cluster/replicated-config/replicated-config.js';
import type { Block } from '../../net/connection/client-state.js';

export const READ_ONLY = "READONLY You can't write against a read only replica.";

const ID_BYTES = 10;
const NOTE = 'note';

/** The source server, and the process that replicates from it. */
export interface FollowedSource {
  /** ID of the replicating run. Another run takes over by storing a new ID. */
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** ID of the node that runs the replication, or undefined if `cartwheel follow` does. */
  readonly by?: string;
  /** Whether existing keys that the source lacks are kept. */
  readonly merges: boolean;
}

/** Progress of one replication link. */
export interface LinkProgress {
  readonly host: string;
  readonly port: number;
  readonly state: 'connecting' | 'copying' | 'following';
  /** The position to resume from. Undefined until the initial copy is complete. */
  readonly at?: { readonly id: string; readonly offset: number; readonly db: number } | undefined;
}

/** Keys of the source that the cluster did not accept. */
export interface RefusedSummary {
  readonly count: number;
  /** The first few refused keys, with reasons. */
  readonly keys: readonly (readonly [id: string, reason: string])[];
}

/** The latest report of the copying process. */
export interface FollowProgress {
  /** Time of the report, or 0 if no running process has confirmed it. */
  readonly atMs: number;
  readonly links: readonly LinkProgress[];
  /** Why the cluster is not in sync. */
  readonly problem?: string | undefined;
  readonly refused?: RefusedSummary | undefined;
  /** Describes the source's data that no key holds here, such as search indexes. */
  readonly leftBehind?: readonly string[] | undefined;
  /** In a merge, the token that names the `OwnKeys` file. */
  readonly ownKeys?: string | undefined;
}

/** The keyspace settings that the follower process needs. */
export interface KeyspaceRule {
  /** A binary string. */
  readonly prefix: string;
  readonly isStrict: boolean;
  readonly keepsSiblings: boolean;
}

export class Following {
  /**
   * ID of the replicating run, which alone may write. Undefined if the cluster is not replicating and clients may
   * write.
   */
  id: string | undefined;
  source: FollowedSource | undefined;
  note: FollowProgress | undefined;
  readonly #config: ReplicatedConfig;
  readonly #clients: Iterable<{ readonly block: Block | undefined }>;
  readonly #listeners: (() => void)[] = [];

  constructor(texts: ReplicatedConfig, clients: Iterable<{ readonly block: Block | undefined }>) {
    this.#config = texts;
    this.#clients = clients;
    texts.onUpdate(() => this.#read());
    this.#read();
  }

  /** Calls `changed` when replication starts, stops, switches source or is taken over by another run. */
  onChange(changed: () => void): void {
    this.#listeners.push(changed);
  }

  /**
   * Starts replicating and makes the cluster read-only. Keeps the stored offsets if source and mode are unchanged. A
   * merge keeps its list of pre-existing keys.
   */
  begin(source: Omit<FollowedSource, 'id'>): Promise<Failure | undefined> {
    const { host, port, merges } = source;
    const last = this.source?.merges === merges ? this.note : undefined;
    const isSame = this.source?.host === host && this.source.port === port;
    const note = last && (isSame ? { ...last, atMs: 0 } : { atMs: 0, links: [], ownKeys: last.ownKeys });
    const id = randomBytes(ID_BYTES).toString('hex');
    return this.#change({ [SOURCE_ENTRY]: { ...source, id }, [NOTE]: note });
  }

  saveProgress(note: FollowProgress): Promise<Failure | undefined> {
    return this.#change({ [NOTE]: note });
  }

  /** Stops replicating and makes the cluster writable again. */
  end(): Promise<Failure | undefined> {
    return this.#change({ [SOURCE_ENTRY]: undefined, [NOTE]: undefined });
  }

  #change(texts: Readonly<Record<string, unknown>>): Promise<Failure | undefined> {
    const changes = Object.entries(texts).map(([name, value]): [string, Buffer | undefined] => [
      name,
      value === undefined ? undefined : Buffer.from(JSON.stringify(value)),
    ]);
    const changed = this.#config.change(new Map(changes));
    this.#read();
    return changed;
  }

  #read(): void {
    const { versions } = this.#config.state;
    const read = (name: string): unknown => {
      const text = versions.get(name)?.text;
      return text && JSON.parse(text.toString());
    };
    this.source = read(SOURCE_ENTRY) as FollowedSource | undefined;
    this.note = read(NOTE) as FollowProgress | undefined;
    if (this.source?.id === this.id) return;
    const wasWritable = this.id === undefined;
    this.id = this.source?.id;
    if (wasWritable) this.#unblockClients();
    for (const listener of this.#listeners) listener();
  }

  /** Fails blocked clients, which would otherwise pop replicated elements. */
  #unblockClients(): void {
    for (const { block } of this.#clients) {
      if (block?.canUnblock !== true || block.end !== undefined) continue;
      block.end = 'error';
      block.onUnblocked?.();
    }
  }
}
