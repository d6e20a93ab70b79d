/** What code below the layer of commands knows about a type's commands. Lists of commands are separated by spaces. */

/** A row in the manual's table of commands. */
export interface CommandFamily {
  /** The commands' group in `COMMAND DOCS`. */
  readonly group: string;
  readonly title: string;
  /** How Cartwheel differs from Redis, in Markdown with links relative to `server/docs/`. */
  readonly differences: string;
}

export interface TypeEvents {
  /** The class letter in `notify-keyspace-events`. */
  readonly letter: string;
  /** By event: the commands that emit it when they modify a key. */
  readonly causes: Readonly<Record<string, string>>;
  /** An event that is not followed by `del` if its command removes the key. */
  readonly replacesDel?: string;
}

export interface RedisModule {
  /** The name and version in `MODULE LIST`. Clients look for them there. Several types can share a module. */
  readonly name: string;
  readonly version: number;
  /** The start of all the type's command names, in lower case and with the dot. */
  readonly prefix: string;
  /** The commands that a client may safely repeat. */
  readonly reads: string;
  /** By command: finds its keys. Every other command has one key, which is its first argument. */
  readonly keys?: Readonly<Record<string, ((words: readonly Buffer[]) => readonly Buffer[]) | undefined>>;
  /** The writes that have exactly Redis's effect here. After any other, `follow` copies the keys again. */
  readonly replayed: string;
}
