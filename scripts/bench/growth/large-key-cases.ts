/** The commands that are measured on a key with many elements. */
export type Words = readonly (Buffer | string)[];

export const KEY = 'long';
/** The destination key of commands that store a result. Deleted after each case. */
export const TARGET = 'made';
/** A small set containing the first members of the large key. */
export const SMALL = 'small';
export const SMALL_MEMBERS = Array.from({ length: 10 }, (_, at) => `member:${at}`);

const ADD_BATCH_SIZE = 250;

interface Kind {
  /** Elements per request built by `add`. */
  readonly batchSize: number;
  readonly add: (numbers: readonly number[]) => Words;
}

/** Scatters consecutive indexes over a million values, so the input is not presorted. */
const scattered = (at: number): string => `${(at * 7_919) % 1_000_003}`;

const many = (name: string, words: (at: number) => readonly string[]): Kind => ({
  batchSize: ADD_BATCH_SIZE,
  add: (numbers) => [name, KEY, ...numbers.flatMap(words)],
});

export const KINDS = {
  hash: many('HSET', (at) => [`member:${at}`, `value:${at}`]),
  set: many('SADD', (at) => [`member:${at}`]),
  zset: many('ZADD', (at) => [scattered(at), `member:${at}`]),
  list: many('RPUSH', (at) => [scattered(at)]),
  stream: { batchSize: 1, add: ([at]) => ['XADD', KEY, '*', 'field', `value:${at}`] },
} as const satisfies Record<string, Kind>;
export type KindName = keyof typeof KINDS;
export const KIND_NAMES = Object.keys(KINDS) as readonly KindName[];

export interface LargeKeyCase {
  /** The name used with `--rows`. Several cases may share it. */
  readonly name: string;
  readonly title: string;
  readonly kinds: readonly KindName[];
  /** Builds the command. `send` runs any preparatory command on the server. */
  readonly words: (size: number, send: (words: Words) => Promise<unknown>) => Words | Promise<Words>;
  /** The command is read-only and should be fast, so repeated runs are measured too. */
  readonly repeats?: boolean;
  /** Restart the cluster, or kill the key's leader, before running the command. */
  readonly after?: 'restart' | 'death';
  /** On Cartwheel, run `cartwheel export` instead of the command. */
  readonly exports?: boolean;
  /** Also measure how much memory the command frees. */
  readonly frees?: boolean;
  /** A command that restores the key afterwards. */
  readonly undo?: Words;
}

const MAIN_KINDS: readonly KindName[] = ['hash', 'zset', 'list'];

function row(name: string, kinds: readonly KindName[], text: string, more: Partial<LargeKeyCase> = {}): LargeKeyCase {
  const after = more.after === undefined ? '' : `, after a ${more.after}`;
  return { name, title: text + after, kinds, words: () => text.split(' '), ...more };
}

const QUICK = { repeats: true };
const RESTARTED = { repeats: true, after: 'restart' } as const;
const LEADER_KILLED = { repeats: true, after: 'death' } as const;

/** Cases run in this order on the same key, so destructive ones come last. */
export const LARGE_KEY_CASES: readonly LargeKeyCase[] = [
  row('ping', ['hash'], 'PING', QUICK),
  row('object', MAIN_KINDS, `OBJECT ENCODING ${KEY}`, QUICK),
  row('memory', MAIN_KINDS, `MEMORY USAGE ${KEY}`, QUICK),
  row('scan', ['hash'], `HSCAN ${KEY} 0`, QUICK),
  row('scan', ['zset'], `ZSCAN ${KEY} 0`, QUICK),
  row('inter', ['zset'], `ZINTER 2 ${KEY} ${SMALL}`, QUICK),
  row('inter', ['set'], `SINTER ${KEY} ${SMALL}`, QUICK),
  row('dump', KIND_NAMES, `DUMP ${KEY}`),
  row('export', MAIN_KINDS, 'cartwheel export', { words: () => ['SAVE'], exports: true }),
  row('restore', KIND_NAMES, `RESTORE ${TARGET} 0 …`, {
    words: async (_size, send) => ['RESTORE', TARGET, '0', (await send(['DUMP', KEY])) as Buffer],
  }),
  row('sort', ['list'], `SORT ${KEY} LIMIT 0 10`),
  row('sort', ['list'], `SORT ${KEY} STORE ${TARGET}`),
  row('store', ['set'], `SUNIONSTORE ${TARGET} ${KEY} ${SMALL}`),
  row('store', ['zset'], `ZUNIONSTORE ${TARGET} 2 ${KEY} ${SMALL}`),
  row('copy', [...MAIN_KINDS, 'set'], `COPY ${KEY} ${TARGET}`),
  row('rename', MAIN_KINDS, `RENAME ${KEY} ${TARGET}`, { undo: ['RENAME', TARGET, KEY] }),
  row('restart', ['set'], `SCARD ${KEY}`, RESTARTED),
  row('restart', ['zset'], `ZRANGE ${KEY} 0 9`, RESTARTED),
  row('restart', ['list'], `LINDEX ${KEY} 500`, RESTARTED),
  row('death', ['hash'], `HGET ${KEY} member:1`, LEADER_KILLED),
  row('death', ['zset'], `ZRANK ${KEY} member:1`, LEADER_KILLED),
  row('ltrim', ['list'], `LTRIM ${KEY} to half`, { words: (size) => ['LTRIM', KEY, '0', `${Math.floor(size / 2)}`] }),
  row('unlink', ['hash'], `UNLINK ${KEY}`, { frees: true }),
  row('del', ['zset'], `DEL ${KEY}`),
];

/** The `--rows` name that selects the insert benchmark in `collections.ts`. */
export const ADDITIONS = 'add';
export const ROW_NAMES: readonly string[] = [...new Set(LARGE_KEY_CASES.map(({ name }) => name)), ADDITIONS];
