/** The commands that are measured on a key with many elements. */
export type Words = readonly (Buffer | string)[];

export const KEY = 'long';
/** Where commands put what they make. It is deleted after each. */
export const TARGET = 'made';
/** A set with the first members of the long key. */
export const SMALL = 'small';
export const SMALL_MEMBERS = Array.from({ length: 10 }, (_, at) => `member:${at}`);

const ADDED_AT_ONCE = 250;

interface Kind {
  /** How many elements one request adds, and that request. */
  readonly atOnce: number;
  readonly add: (numbers: readonly number[]) => Words;
}

/** Spreads neighbours over a million values, so that nothing is sorted already. */
const scattered = (at: number): string => `${(at * 7_919) % 1_000_003}`;

const many = (name: string, words: (at: number) => readonly string[]): Kind => ({
  atOnce: ADDED_AT_ONCE,
  add: (numbers) => [name, KEY, ...numbers.flatMap(words)],
});

export const KINDS = {
  hash: many('HSET', (at) => [`member:${at}`, `value:${at}`]),
  set: many('SADD', (at) => [`member:${at}`]),
  zset: many('ZADD', (at) => [scattered(at), `member:${at}`]),
  list: many('RPUSH', (at) => [scattered(at)]),
  stream: { atOnce: 1, add: ([at]) => ['XADD', KEY, '*', 'field', `value:${at}`] },
} as const satisfies Record<string, Kind>;
export type KindName = keyof typeof KINDS;
export const KIND_NAMES = Object.keys(KINDS) as readonly KindName[];

export interface LongKeyRow {
  /** By this it is chosen. Several rows may share it. */
  readonly name: string;
  readonly title: string;
  readonly kinds: readonly KindName[];
  /** `ask` asks the server that is measured. */
  readonly words: (size: number, ask: (words: Words) => Promise<unknown>) => Words | Promise<Words>;
  /** It changes nothing and should take no time, so it is also measured when it is sent again. */
  readonly repeats?: boolean;
  /** What happens to the cluster before. */
  readonly after?: 'restart' | 'death';
  /** Our nodes are not sent the words: `cartwheel export` reads them. */
  readonly exports?: boolean;
  /** The memory that comes back after it is measured too. */
  readonly frees?: boolean;
  /** What brings the key back. */
  readonly undo?: Words;
}

const THREE: readonly KindName[] = ['hash', 'zset', 'list'];

function row(name: string, kinds: readonly KindName[], text: string, more: Partial<LongKeyRow> = {}): LongKeyRow {
  const after = more.after === undefined ? '' : `, after a ${more.after}`;
  return { name, title: text + after, kinds, words: () => text.split(' '), ...more };
}

const QUICK = { repeats: true };
const RESTARTED = { repeats: true, after: 'restart' } as const;
const BEREFT = { repeats: true, after: 'death' } as const;

/** In the order in which they run on one key. Those that take elements away come last. */
export const LONG_KEY_ROWS: readonly LongKeyRow[] = [
  row('ping', ['hash'], 'PING', QUICK),
  row('object', THREE, `OBJECT ENCODING ${KEY}`, QUICK),
  row('memory', THREE, `MEMORY USAGE ${KEY}`, QUICK),
  row('scan', ['hash'], `HSCAN ${KEY} 0`, QUICK),
  row('scan', ['zset'], `ZSCAN ${KEY} 0`, QUICK),
  row('inter', ['zset'], `ZINTER 2 ${KEY} ${SMALL}`, QUICK),
  row('inter', ['set'], `SINTER ${KEY} ${SMALL}`, QUICK),
  row('dump', KIND_NAMES, `DUMP ${KEY}`),
  row('export', THREE, 'cartwheel export', { words: () => ['SAVE'], exports: true }),
  row('restore', KIND_NAMES, `RESTORE ${TARGET} 0 …`, {
    words: async (_size, ask) => ['RESTORE', TARGET, '0', (await ask(['DUMP', KEY])) as Buffer],
  }),
  row('sort', ['list'], `SORT ${KEY} LIMIT 0 10`),
  row('sort', ['list'], `SORT ${KEY} STORE ${TARGET}`),
  row('store', ['set'], `SUNIONSTORE ${TARGET} ${KEY} ${SMALL}`),
  row('store', ['zset'], `ZUNIONSTORE ${TARGET} 2 ${KEY} ${SMALL}`),
  row('copy', [...THREE, 'set'], `COPY ${KEY} ${TARGET}`),
  row('rename', THREE, `RENAME ${KEY} ${TARGET}`, { undo: ['RENAME', TARGET, KEY] }),
  row('restart', ['set'], `SCARD ${KEY}`, RESTARTED),
  row('restart', ['zset'], `ZRANGE ${KEY} 0 9`, RESTARTED),
  row('restart', ['list'], `LINDEX ${KEY} 500`, RESTARTED),
  row('death', ['hash'], `HGET ${KEY} member:1`, BEREFT),
  row('death', ['zset'], `ZRANK ${KEY} member:1`, BEREFT),
  row('ltrim', ['list'], `LTRIM ${KEY} to half`, { words: (size) => ['LTRIM', KEY, '0', `${Math.floor(size / 2)}`] }),
  row('unlink', ['hash'], `UNLINK ${KEY}`, { frees: true }),
  row('del', ['zset'], `DEL ${KEY}`),
];

/** The table of what one more element costs. */
export const ADDITIONS = 'add';
export const ROW_NAMES: readonly string[] = [...new Set(LONG_KEY_ROWS.map(({ name }) => name)), ADDITIONS];
