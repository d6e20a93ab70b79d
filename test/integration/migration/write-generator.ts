/** Generates random write commands of all types from a seed. Pure: the same seed gives the same commands. */

export type Word = string | number | Buffer;
export type Command = readonly Word[];

export interface GeneratorOptions {
  readonly seed: number;
  /** Default: 0, 1 and 5. Use `[0]` for a Redis Cluster. */
  readonly databases?: readonly number[];
  /** Per type and database. Default: 6. */
  readonly keysPerType?: number;
  /** The range of short TTLs, or false for only TTLs of an hour or more. Default: 50 to 1,500 ms. */
  readonly shortTtlMs?: readonly [min: number, max: number] | false;
  /** Adds field TTLs and idempotent XADD, which need Redis 8.8 or Cartwheel. */
  readonly redis8?: boolean;
  /** Adds arrays, which need Redis 8.8 or Cartwheel. */
  readonly arrays?: boolean;
  /** Adds an occasional FLUSHDB and SWAPDB. */
  readonly flushes?: boolean;
}

const TYPES = ['string', 'counter', 'float', 'bits', 'hll', 'list', 'set', 'zset', 'geo', 'hash', 'stream'] as const;
type DataType = (typeof TYPES)[number] | 'array';
const HOUR_MS = 3_600_000;
/** Above the size at which Redis and Cartwheel change how they store a collection. */
const LARGE_ELEMENTS = 600;
const SCORES = [0, 1, -1, 0.1, 2.5, 1e21, 1.1e-7, 1 / 3, 'inf', '-inf'];
const SCRIPT = `local n = redis.call('INCR', KEYS[1]) redis.call('RPUSH', KEYS[2], n, ARGV[1]) return redis.call('SPOP', KEYS[3])`;

export class WriteGenerator {
  readonly #options: Required<GeneratorOptions>;
  readonly #types: readonly DataType[];
  #state: number;
  /** The hash tag of this step: its keys share a slot, as a Redis Cluster demands. */
  #tag = 0;
  #lastStreamId = 0;

  constructor(options: GeneratorOptions) {
    const defaults = { databases: [0, 1, 5], keysPerType: 6, redis8: false, arrays: false, flushes: false };
    this.#options = { ...defaults, shortTtlMs: [50, 1500], ...options };
    this.#types = options.arrays ? [...TYPES, 'array'] : TYPES;
    this.#state = options.seed;
  }

  /** The commands of one step, to be sent in order on one connection that has selected `database`. */
  next(): { database: number; commands: Command[] } {
    const database = this.#pick(this.#options.databases);
    this.#tag = this.#below(Math.ceil(this.#options.keysPerType / 2));
    return { database, commands: this.#step(database) };
  }

  #step(database: number): Command[] {
    const roll = this.#below(1000);
    const type = this.#pick(this.#types);
    if (roll < 680) return this.#write(type);
    if (roll < 800) return this.#expiry(this.#key(type));
    if (roll < 880) return [this.#keyCommand(type, database)];
    if (roll < 930) return [['MULTI'], ...this.#write(type), ...this.#write(this.#pick(this.#types)), ['EXEC']];
    if (roll < 970) return [['EVAL', SCRIPT, 3, this.#key('counter'), this.#key('list'), this.#key('set'), roll]];
    if (roll < 990) return [this.#large()];
    if (roll < 997 || !this.#options.flushes) return this.#write('stream');
    return [roll < 999 ? ['FLUSHDB'] : ['SWAPDB', database, this.#pick(this.#options.databases)]];
  }

  #write(type: DataType): Command[] {
    const [key, other] = [this.#key(type), this.#key(type)];
    if (type === 'stream') return this.#stream(key);
    const [member, value, small] = [this.#member(), this.#value(), this.#below(20)];
    const score = this.#pick(SCORES);
    // biome-ignore format: one row per type
    const choices: Record<typeof type, Command[]> = {
      string: [['SET', key, value], ['SET', key, value, 'PX', this.#ttlMs()], ['SET', key, value, 'KEEPTTL'], ['SETNX', key, value],
        ['APPEND', key, value], ['SETRANGE', key, small, value], ['MSET', key, value, other, member], ['GETDEL', key],
        ['GETEX', key, 'PX', this.#ttlMs()]],
      counter: [['INCR', key], ['INCRBY', key, small * 1000], ['DECRBY', key, small], ['SET', key, small]],
      float: [['INCRBYFLOAT', key, small / 4 - 2]],
      bits: [['SETBIT', key, this.#below(2000), small % 2], ['BITFIELD', key, 'INCRBY', 'u8', small, 7], ['BITOP', 'XOR', key, key, other]],
      hll: [['PFADD', key, member, value], ['PFADD', key, value], ['PFMERGE', key, other], ['PFCOUNT', key]],
      list: [['RPUSH', key, member, value], ['LPUSH', key, value, member], ['RPUSH', key, value], ['LPOP', key], ['RPOP', key, 2],
        ['LSET', key, 0, value], ['LREM', key, 1, member], ['LINSERT', key, 'BEFORE', member, value], ['LTRIM', key, 1, -1],
        ['LMOVE', key, other, 'LEFT', 'RIGHT']],
      set: [['SADD', key, member, value], ['SADD', key, small], ['SADD', key, member], ['SREM', key, member], ['SPOP', key],
        ['SMOVE', key, other, member], ['SUNIONSTORE', key, key, other]],
      zset: [['ZADD', key, score, member, small, value], ['ZADD', key, 'GT', score, member], ['ZINCRBY', key, 0.1, member],
        ['ZREM', key, member], ['ZPOPMIN', key], ['ZREMRANGEBYSCORE', key, 2, 3], ['ZUNIONSTORE', key, 2, key, other, 'AGGREGATE', 'MAX']],
      geo: [['GEOADD', key, this.#below(3600) / 10 - 180, this.#below(1600) / 10 - 80, member]],
      hash: [['HSET', key, member, value], ['HSET', key, member, value, this.#member(), small], ['HSETNX', key, member, value],
        ['HDEL', key, member], ['HINCRBY', key, 'count', small], ['HINCRBYFLOAT', key, 'float', small / 4]],
      array: [['ARSET', key, small, value, member], ['ARSET', key, this.#below(2 ** 31), value], ['ARINSERT', key, value], ['ARDEL', key, small]],
    };
    if (this.#options.redis8) {
      choices.hash.push(
        ['HPEXPIRE', key, this.#ttlMs(), 'FIELDS', 2, member, 'count'],
        ['HSETEX', key, 'PX', this.#ttlMs(), 'FIELDS', 1, member, value],
        ['HPERSIST', key, 'FIELDS', 1, member],
      );
    }
    return [this.#pick(choices[type])];
  }

  #stream(key: Word): Command[] {
    const [group, consumer] = [`group${this.#below(2)}`, `consumer${this.#below(3)}`];
    const add = (...options: Word[]): Command => ['XADD', key, ...options, '*', this.#member(), this.#value()];
    const create: Command = ['XGROUP', 'CREATE', key, group, 0, 'MKSTREAM'];
    const read: Command = ['XREADGROUP', 'GROUP', group, consumer, 'COUNT', 2, 'STREAMS', key, '>'];
    // XDEL and XACK need a known id, so some entries get explicit ids, even though these are rejected once the stream
    // has an auto-generated one.
    const addKnown = (): Command => ['XADD', key, `${++this.#lastStreamId}-1`, this.#member(), this.#value()];
    const known = (): string => `${Math.max(1, this.#lastStreamId - this.#below(3))}-1`;
    const choices: (() => Command[])[] = [
      () => [addKnown(), addKnown()],
      () => [addKnown(), create, read],
      () => [addKnown(), addKnown(), create, read, ['XACK', key, group, known()]],
      () => [addKnown(), addKnown(), read, ['XDEL', key, known()]],
      () => [this.#below(4) === 0 ? add('MAXLEN', 20) : ['XTRIM', key, 'MAXLEN', 5]],
      // Redis does not replicate a consumer that XAUTOCLAIM creates without claiming anything.
      () => [
        ['XGROUP', 'CREATECONSUMER', key, group, consumer],
        ['XAUTOCLAIM', key, group, consumer, 0, 0, 'COUNT', 2],
      ],
      () => [['XGROUP', this.#pick(['CREATECONSUMER', 'DELCONSUMER']), key, group, consumer]],
      () => [this.#below(4) === 0 ? ['XGROUP', 'DESTROY', key, group] : read],
    ];
    if (this.#options.redis8) {
      // With the default of 100 seconds, the state could expire during a test.
      const keep: Command = ['XCFGSET', key, 'IDMP-DURATION', 86_400];
      choices.push(() => [create, keep, add('IDMP', `producer${this.#below(2)}`, `message${this.#below(50)}`)]);
    }
    return this.#pick(choices)();
  }

  #expiry(key: Word): Command[] {
    const expire: Command = ['PEXPIRE', key, this.#ttlMs()];
    const renew: Command = ['PEXPIRE', key, this.#longTtlMs(), 'XX'];
    const persist: Command = ['PERSIST', key];
    return this.#pick([[expire], [expire], [renew], [persist], [expire, renew], [expire, persist]]);
  }

  #keyCommand(type: DataType, database: number): Command {
    const [key, other] = [this.#key(type), this.#key(type)];
    const choices: Command[] = [
      ['DEL', key],
      ['UNLINK', key, other],
      ['RENAME', key, other],
      ['RENAMENX', key, other],
      ['COPY', key, other, 'REPLACE'],
      // This key changes its type.
      ['COPY', key, `{${this.#tag}}any`, 'REPLACE'],
    ];
    const to = this.#pick(this.#options.databases);
    if (to !== database) choices.push(['MOVE', key, to], ['COPY', key, other, 'DB', to, 'REPLACE']);
    return this.#pick(choices);
  }

  #large(): Command {
    const members = Array.from({ length: LARGE_ELEMENTS }, (_, index) => `m${index}`);
    return this.#pick<() => Command>([
      () => ['RPUSH', this.#key('list'), ...members],
      () => ['SADD', this.#key('set'), ...members],
      () => ['ZADD', this.#key('zset'), ...members.flatMap((member) => [this.#below(1000) / 7, member])],
      () => ['HSET', this.#key('hash'), ...members.flatMap((member) => [member, this.#below(1000)])],
      () => ['PFADD', this.#key('hll'), ...members.map((member) => `${member}:${this.#below(1000)}`)],
      () => ['SET', this.#key('string'), Buffer.alloc(70_000, this.#value().toString() || 'x')],
    ])();
  }

  /** Half of the names are not valid UTF-8. */
  #key(type: DataType): Word {
    const name = `{${this.#tag}}${type}`;
    return this.#below(2) === 0 ? name : Buffer.from(`${name}\xff\x00\r\n`, 'latin1');
  }

  #member(): Word {
    return this.#below(10) === 0 ? Buffer.from([0xfe, this.#below(3)]) : `m${this.#below(12)}`;
  }

  #value(): Word {
    const number = this.#below(100_000);
    return this.#pick([number, `v${number}`, `v${number}`, '', Buffer.from([0, 0xff, number]), `${number}`.repeat(20)]);
  }

  #ttlMs(): number {
    const range = this.#options.shortTtlMs;
    return range && this.#below(2) === 0 ? range[0] + this.#below(range[1] - range[0] + 1) : this.#longTtlMs();
  }

  #longTtlMs(): number {
    return HOUR_MS + this.#below(24 * HOUR_MS);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)];
  }

  /** Mulberry32. */
  #below(bound: number): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let bits = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return Math.floor((((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32) * bound);
  }
}
