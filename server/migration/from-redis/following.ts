/** Which server the cluster copies, as all nodes know it. Meanwhile clients only read. */
import { randomBytes } from 'node:crypto';
import type { Failure } from '../../../cluster/failure.js';
import type { SharedTexts } from '../../../cluster/replicated-config/shared-texts.js';
import type { Block } from '../../net/connection/client-state.js';

export const READ_ONLY = "READONLY You can't write against a read only replica.";

const ID_BYTES = 10;
const SOURCE = 'source';
const NOTE = 'note';

/** What the cluster copies, and who does it. */
export interface FollowedSource {
  /** Of whoever copies. Another one takes over by an id of its own. */
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** The id of the node that does it by itself. Undefined: `cartwheel follow` does. */
  readonly by?: string;
  /** Whether keys that the source does not have stay. */
  readonly merges: boolean;
}

/** How far one link to the source is. */
export interface LinkNote {
  readonly host: string;
  readonly port: number;
  readonly state: 'connecting' | 'copying' | 'following';
  /** Where to go on. Undefined: there is no whole copy yet. */
  readonly at?: { readonly id: string; readonly offset: number; readonly db: number } | undefined;
}

/** Keys of the source that the cluster did not accept. */
export interface RefusedNote {
  readonly count: number;
  /** The first ones. */
  readonly keys: readonly (readonly [id: string, reason: string])[];
}

/** The latest report of the copying process. */
export interface FollowNote {
  /** 0: no running process has confirmed it. */
  readonly atMs: number;
  readonly links: readonly LinkNote[];
  /** Why the cluster is not in sync. */
  readonly problem?: string | undefined;
  readonly refused?: RefusedNote | undefined;
  /** In a merge, the token of `OwnKeys`. */
  readonly ownKeys?: string | undefined;
}

/** What the copying process has to know about a keyspace. */
export interface KeyspaceRule {
  /** A binary string. */
  readonly prefix: string;
  readonly isStrict: boolean;
  readonly keepsSiblings: boolean;
}

export class Following {
  /** Of whoever may write. Undefined: the cluster follows nobody, and all may. */
  id: string | undefined;
  source: FollowedSource | undefined;
  note: FollowNote | undefined;
  readonly #texts: SharedTexts;
  readonly #clients: Iterable<{ readonly block: Block | undefined }>;
  readonly #listeners: (() => void)[] = [];

  constructor(texts: SharedTexts, clients: Iterable<{ readonly block: Block | undefined }>) {
    this.#texts = texts;
    this.#clients = clients;
    texts.onHeard(() => this.#read());
    this.#read();
  }

  /** Calls `changed` when the cluster follows another server, or nobody any more, and when another one copies. */
  onChange(changed: () => void): void {
    this.#listeners.push(changed);
  }

  /** From now on clients only read. The offsets stay if source and mode are the same, and a merge keeps its list of own keys. */
  begin(source: Omit<FollowedSource, 'id'>): Promise<Failure | undefined> {
    const { host, port, merges } = source;
    const last = this.source?.merges === merges ? this.note : undefined;
    const isSame = this.source?.host === host && this.source.port === port;
    const note = last && (isSame ? { ...last, atMs: 0 } : { atMs: 0, links: [], ownKeys: last.ownKeys });
    const id = randomBytes(ID_BYTES).toString('hex');
    return this.#change({ [SOURCE]: { ...source, id }, [NOTE]: note });
  }

  tell(note: FollowNote): Promise<Failure | undefined> {
    return this.#change({ [NOTE]: note });
  }

  /** From now on clients write again. */
  end(): Promise<Failure | undefined> {
    return this.#change({ [SOURCE]: undefined, [NOTE]: undefined });
  }

  #change(texts: Readonly<Record<string, unknown>>): Promise<Failure | undefined> {
    const changes = Object.entries(texts).map(([name, value]): [string, Buffer | undefined] => [
      name,
      value === undefined ? undefined : Buffer.from(JSON.stringify(value)),
    ]);
    const changed = this.#texts.change(new Map(changes));
    this.#read();
    return changed;
  }

  #read(): void {
    const { versions } = this.#texts.state;
    const read = (name: string): unknown => {
      const text = versions.get(name)?.text;
      return text && JSON.parse(text.toString());
    };
    this.source = read(SOURCE) as FollowedSource | undefined;
    this.note = read(NOTE) as FollowNote | undefined;
    if (this.source?.id === this.id) return;
    const wasFree = this.id === undefined;
    this.id = this.source?.id;
    if (wasFree) this.#endWaits();
    for (const listener of this.#listeners) listener();
  }

  /** Who waits for an element must not take one that is copied. */
  #endWaits(): void {
    for (const { block } of this.#clients) {
      if (block?.mayEnd !== true || block.end !== undefined) continue;
      block.end = 'error';
      block.ended?.();
    }
  }
}
