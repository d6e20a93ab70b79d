/** What `COMMAND INFO` says about a command, in the order in which Redis 7.0 prints the flags. */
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

/** What a command does with its keys; the words and their order are those of Redis 7.0's key specifications. */
export type KeyFlag =
  | 'RO'
  | 'RW'
  | 'OW'
  | 'RM'
  | 'access'
  | 'update'
  | 'insert'
  | 'delete'
  | 'variable_flags'
  | 'incomplete'
  | 'not_key';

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
  /** The keys are the first of so many parts of the arguments. */
  readonly limit?: number;
  readonly flags: readonly KeyFlag[];
  /** With the flag `variable_flags`: the flags for these arguments. */
  readonly flagsFor?: (args: readonly Buffer[]) => readonly KeyFlag[];
  readonly notes?: string;
  /** Finds the positions where options name the keys. The numbers above then say nothing. */
  readonly find?: (args: readonly Buffer[]) => readonly number[];
  /** The option before such a key, and from where on it may stand, if Redis tells that. */
  readonly option?: { readonly word: string; readonly from: number };
  /** If the command treats its keys in different ways: one entry for each kind, instead of `flags`. */
  readonly parts?: readonly KeySpec[];
}

/** One argument in `COMMAND DOCS`; `redis-cli` makes its hints from these. */
export interface ArgumentRow {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'double' | 'key' | 'pattern' | 'unix-time' | 'pure-token' | 'oneof' | 'block';
  readonly token?: string;
  /** For a key, or a pattern of keys: the index of its entry in `KeySpec.parts`. 0 if absent. */
  readonly keyPart?: number;
  readonly since?: string;
  /** Since which version Redis advises against it. */
  readonly deprecatedSince?: string;
  readonly flags?: readonly ('optional' | 'multiple' | 'multiple_token')[];
  readonly arguments?: readonly ArgumentRow[];
}

/** One command, or one subcommand of a container such as `CLIENT`. */
export interface DescribedCommand<Run = unknown> {
  /** In lower case. A subcommand has only its own word here, such as `setname`. */
  readonly name: string;
  /** The number of arguments, including the command's name and that of its container. Negative: at least so many. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  /** Absent: the command takes no keys. */
  readonly keys?: KeySpec;
  /** It may have more than 1,023 arguments. So may commands whose keys go on to the end. */
  readonly takesMany?: true;
  /** The positions of arguments that must never be shown, such as passwords. */
  readonly secretArguments?: (args: readonly Buffer[]) => readonly number[];
  /** Access categories with their `@`. */
  readonly categories: readonly string[];
  readonly since: string;
  readonly group: string;
  readonly complexity: string;
  readonly summary: string;
  /** Hints for cluster clients, e.g. `request_policy:multi_shard`. */
  readonly tips?: readonly string[];
  readonly arguments?: readonly ArgumentRow[];
  /** Since which version Redis advises against the command, and what replaces it. */
  readonly deprecated?: { readonly since: string; readonly replacedBy: string };
  /** `COMMAND DOCS` says that this command is only for operators. */
  readonly isForSystem?: true;
  /** A container's subcommands. A container with an arity of -1 also runs by itself. */
  readonly subcommands?: readonly DescribedCommand<Run>[];
  /** When monitors see it: before what it calls, or when its handler says so. Others: when they have begun. */
  readonly isShown?: 'first' | 'by itself';
  /** What runs it. The catalogue does not know what that is. */
  readonly run: Run;
}

/** Ask another server for their keys. */
const FAR_AWAY: readonly string[] = ['migrate'];
/** Commands without keys that answer at once. Others would need other nodes, or would keep the client's requests back. */
const KEYLESS: readonly string[] = ['ping', 'echo', 'select', 'time', 'command'];

/** Whether a command answers at once on the keys of a transaction, which are at hand. */
export function answersAtOnce({ name, flags, keys }: DescribedCommand): boolean {
  if (flags.includes('noscript') || FAR_AWAY.includes(name)) return false;
  return keys !== undefined || KEYLESS.includes(name) || flags.includes('pubsub');
}

/** The positions of a request's keys. Undefined if the arguments do not fit the command. */
export function keyPositions(row: DescribedCommand, args: readonly Buffer[]): readonly number[] | undefined {
  // Channels of shards only say which node to ask.
  if (row.keys === undefined || row.keys.flags[0] === 'not_key') return [];
  const { parts, find } = row.keys;
  if (parts === undefined || find !== undefined) return positionsIn(row.keys, args);
  const found = parts.map((part) => positionsIn(part, args));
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

/** What a request does with its key at `position`. */
export function keyFlags(keys: KeySpec, position: number, args: readonly Buffer[]): readonly KeyFlag[] {
  const { parts = [keys] } = keys;
  const part =
    parts.find(({ first, last, find }) =>
      find === undefined ? position >= first && (last < 0 || position <= last) : find(args).includes(position),
    ) ?? keys;
  return part.flagsFor?.(args) ?? part.flags;
}

const REDACTED = Buffer.from('(redacted)');

/** A request as others may see it (`MONITOR`, `SLOWLOG`, logs): its secrets are replaced, as in Redis. */
export function shownArguments(row: DescribedCommand, args: readonly Buffer[]): readonly Buffer[] {
  const secrets = new Set(row.secretArguments?.(args));
  return secrets.size === 0 ? args : args.map((argument, at) => (secrets.has(at) ? REDACTED : argument));
}
