/** The flags of `COMMAND INFO`, in the order in which Redis prints them. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'noscript'
  | 'loading'
  | 'stale'
  | 'skip_slowlog'
  | 'no_async_loading'
  | 'fast'
  | 'no_auth'
  | 'no_multi'
  | 'allow_busy'
  | 'movablekeys'
  | 'blocking'
  | 'pubsub'
  | 'asking'
  | 'no_mandatory_keys'
  | 'skip_monitor';

/** What a command does with its keys; the words and their order are those of Redis's key specifications. */
export type KeyFlag =
  'RO' | 'RW' | 'OW' | 'RM' | 'access' | 'update' | 'insert' | 'delete' | 'variable_flags' | 'incomplete' | 'not_key';

/**
 * The positions of keys among the arguments: from `first` to `last` in steps of `step`. A negative `last` counts from
 * the end.
 */
export interface KeySpec {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The position of an argument that says how many keys there are. */
  readonly countAt?: number;
  /** Only the first 1/`limit` of the remaining arguments are keys, as in Redis's key specifications. */
  readonly limit?: number;
  readonly flags: readonly KeyFlag[];
  /** With `variable_flags`: computes the flags for a given request. */
  readonly flagsFor?: (args: readonly Buffer[]) => readonly KeyFlag[];
  readonly notes?: string;
  /** Finds keys that are given as option values. If set, the numeric positions above are ignored. */
  readonly find?: (args: readonly Buffer[]) => readonly number[];
  /** The keyword before such a key, and the index at which the search for it starts, if Redis reports them. */
  readonly option?: { readonly word: string; readonly from: number };
  /** Replaces `flags` if the command accesses its keys in different ways: one key spec per kind of access. */
  readonly parts?: readonly KeySpec[];
}

/** One argument in `COMMAND DOCS`. `redis-cli` builds its syntax hints from these. */
export interface ArgumentRow {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'double' | 'key' | 'pattern' | 'unix-time' | 'pure-token' | 'oneof' | 'block';
  /** What syntax hints show for the value, if it differs from `name`. */
  readonly displayText?: string;
  readonly token?: string;
  /** For a key, or a pattern of keys: the index of its entry in `KeySpec.parts`. 0 if absent. */
  readonly keyPart?: number;
  readonly since?: string;
  /** The Redis version that deprecated the argument. */
  readonly deprecatedSince?: string;
  readonly flags?: readonly ('optional' | 'multiple' | 'multiple_token')[];
  readonly arguments?: readonly ArgumentRow[];
}

/** One command, or one subcommand of a container such as `CLIENT`. */
export interface DescribedCommand<Run = unknown> {
  /** In lower case. A subcommand has only its own word here, such as `setname`. */
  readonly name: string;
  /** The number of arguments, including the command and container names. -N means at least N. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  /**
   * For a command whose arity is variable only because of our own options: whether the arguments are one of its forms.
   */
  readonly hasValidForm?: (args: readonly Buffer[]) => boolean;
  /**
   * For a command that can block, or read keys that it does not name: whether these arguments rule that out, so that it
   * never holds back the connection's later requests.
   */
  readonly isSimple?: (args: readonly Buffer[]) => boolean;
  /** Set if its cost does not depend on the size of its key, although Redis does not flag it as `fast`. */
  readonly isBounded?: true;
  /** Absent if the command takes no keys. */
  readonly keys?: KeySpec;
  /** The positions of arguments that must never be shown, such as passwords. */
  readonly secretArguments?: (args: readonly Buffer[]) => readonly number[];
  /** ACL categories, including the `@`. */
  readonly categories: readonly string[];
  readonly since: string;
  readonly group: string;
  /** The cost in Cartwheel, in our own words. It excludes replication and rewriting a small collection's single row. */
  readonly complexity: string;
  readonly summary: string;
  /** Hints for cluster clients, e.g. `request_policy:multi_shard`. */
  readonly tips?: readonly string[];
  readonly arguments?: readonly ArgumentRow[];
  /** The Redis version that deprecated the command, and its replacement. */
  readonly deprecated?: { readonly since: string; readonly replacedBy: string };
  /** `COMMAND DOCS` says that this command is only for operators. */
  readonly isForSystem?: true;
  /** The command exists only for compatibility, and every call gets an error. The manual lists it as such. */
  readonly isAlwaysRefused?: true;
  /** A container's subcommands. A container with an arity of -1 also runs by itself. */
  readonly subcommands?: readonly DescribedCommand<Run>[];
  /**
   * When `MONITOR` shows the command: 'first' is before the commands it calls, and 'by itself' leaves it to the
   * handler. The default is after it has started.
   */
  readonly isShown?: 'first' | 'by itself';
  /** The handler, whose type is opaque to the catalogue. */
  readonly run: Run;
}

/** Commands that contact an external server. */
const REMOTE_COMMANDS: readonly string[] = ['migrate'];
/** Keyless commands that reply synchronously. The others may need other nodes, or suspend the client's requests. */
const KEYLESS: readonly string[] = ['ping', 'echo', 'select', 'time', 'command', 'help', 'waitsites'];

/** Whether a command replies synchronously inside a transaction, whose keys are already loaded. */
export function repliesSynchronously({ name, flags, keys }: DescribedCommand): boolean {
  if (flags.includes('noscript') || REMOTE_COMMANDS.includes(name)) return false;
  return keys !== undefined || KEYLESS.includes(name) || flags.includes('pubsub');
}

/** The positions of a request's keys. Undefined if the arguments do not fit the command. */
export function keyPositions(row: DescribedCommand, args: readonly Buffer[]): readonly number[] | undefined {
  // Shard channels are used for routing only, and are not keys.
  if (row.keys === undefined || row.keys.flags[0] === 'not_key') return [];
  const { parts, find } = row.keys;
  if (parts === undefined || find !== undefined) return positionsIn(row.keys, args);
  // A trailing list of keys may be empty, as in `PFMERGE destination`. The keys before it still count.
  const isEmptyList = ({ first, last, countAt, find }: KeySpec): boolean =>
    last === -1 && first === args.length && (countAt ?? find) === undefined;
  const found = parts.map((part) => (isEmptyList(part) ? [] : positionsIn(part, args)));
  return found.includes(undefined) ? undefined : found.flatMap((positions) => positions ?? []);
}

function positionsIn(keys: KeySpec, args: readonly Buffer[]): readonly number[] | undefined {
  const { first, last, step, countAt, find } = keys;
  if (find !== undefined) return find(args);
  const count = countAt === undefined ? undefined : Number(args[countAt]?.toString('latin1'));
  if (count === 0) return [];
  const end = count !== undefined ? first + (count - 1) * step : last < 0 ? args.length + last : last;
  if (!(end < args.length && end >= first)) return undefined;
  const positions: number[] = [];
  for (let at = first; at <= end; at += step) positions.push(at);
  return positions;
}

/** Returns the access flags of the request's key at `position`. */
export function keyFlags(keys: KeySpec, position: number, args: readonly Buffer[]): readonly KeyFlag[] {
  const { parts = [keys] } = keys;
  const part =
    parts.find(({ first, last, find }) =>
      find === undefined ? position >= first && (last < 0 || position <= last) : find(args).includes(position),
    ) ?? keys;
  return part.flagsFor?.(args) ?? part.flags;
}

const REDACTED = Buffer.from('(redacted)');

/** Replaces secret arguments for `MONITOR`, `SLOWLOG` and logs, as Redis does. */
export function redactArguments(row: DescribedCommand, args: readonly Buffer[]): readonly Buffer[] {
  const secrets = new Set(row.secretArguments?.(args));
  return secrets.size === 0 ? args : args.map((argument, at) => (secrets.has(at) ? REDACTED : argument));
}
