/** HOT PATH. A command or a pipelined transaction, with what decides its order and its connection. */

import type { Command } from 'ioredis';
import { ACQUIRE, classOfKeyCommand, type OrderClass, RELEASE } from '../../protocol/catalog/order-class.js';
import { moduleOfCommand, REDIS_MODULES } from '../../types/module-commands.js';
import type { KnownScripts } from './known-scripts.js';
import { Queue } from './queue.js';
import type { NodeAddress, Routes } from './routes.js';

/** Runs after all earlier requests, and before all later ones. */
export const BARRIER = 3;
/** Waits only for barriers, and only they wait for it. */
export const UNORDERED = -1;
export type Rank = OrderClass | typeof BARRIER | typeof UNORDERED;

export interface CommandKind {
  readonly name: string;
  /** For a command with keys. */
  readonly orderClass: OrderClass;
  readonly role: 'keys' | 'script' | 'stream-read' | 'ping' | 'home' | 'blocking' | 'state';
  readonly isRead: boolean;
  /** Whether its first argument is its only key, even if ioredis finds none. */
  readonly hasOneKey: boolean;
}

const words = (text: string): string[] => text.trim().split(/\s+/);
const ROLES: readonly (readonly [CommandKind['role'], readonly string[]])[] = [
  ['script', words('eval evalsha eval_ro evalsha_ro')],
  ['stream-read', words('xread xreadgroup')],
  ['ping', ['ping']],
  // These have keys according to ioredis, but may use others or publish.
  ['home', words('sort sort_ro migrate move copy fcall fcall_ro spublish')],
  // Their first argument is an index, which ioredis may take for a key.
  ['home', words('ft.create ft.search ft.info ft._list ft.dropindex')],
  // It must not pass an earlier transaction, whose `EXEC` would end it.
  ['home', ['watch']],
  [
    'blocking',
    words('blpop brpop brpoplpush blmove blmovem blmpop bzpopmin bzpopmax bzmpop wait waitaof debug shutdown'),
  ],
  [
    'state',
    words(`select auth hello reset client config dynamo quit monitor
      subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe`),
  ],
];
/** Commands that are safe to repeat. One that is missing here is treated as a write. */
const READS = words(`ping get mget getrange strlen exists type ttl pttl expiretime pexpiretime dump getbit
  bitcount bitpos hget hmget hgetall hkeys hvals hlen hexists hstrlen hrandfield hscan httl hpttl lrange lindex llen lpos
  smembers sismember smismember scard srandmember sscan sinter sunion sdiff zrange zrevrange zrangebyscore
  zrevrangebyscore zrangebylex zscore zmscore zcard zcount zrank zrevrank zscan xrange xrevrange xlen xread xpending
  geopos geodist geosearch eval_ro evalsha_ro ft.search ft.info ft._list
  ${REDIS_MODULES.map(({ reads }) => reads).join(' ')}`);
/** ioredis does not know the keys of these commands, or of those of modules, at least in version 5. */
const ONE_KEY = words('delex delifeq');
/** The index of the number of keys. ioredis lists that many, even if it runs out of memory. */
const KEY_COUNT_AT = new Map(
  [
    words('lmpop zmpop msetex sdiffcard sintercard sunioncard zdiff zinter zintercard zunion'),
    words('eval evalsha eval_ro evalsha_ro zdiffstore zinterstore zunionstore'),
  ].flatMap((names, at) => names.map((name) => [name, at] as const)),
);
const KINDS_MAX = 2_000;
const NO_KEYS: readonly (string | Buffer)[] = [];

const kinds = new Map<string, CommandKind>();

export function kindOf({ name: given }: Command): CommandKind {
  const known = kinds.get(given);
  if (known !== undefined) return known;
  const name = String(given).toLowerCase();
  const role = ROLES.find(([, names]) => names.includes(name))?.[0] ?? 'keys';
  const orderClass = role === 'script' ? RELEASE : classOfKeyCommand(name);
  const module = moduleOfCommand(name);
  const hasOneKey = module === undefined ? ONE_KEY.includes(name) : module.keys?.[name] === undefined;
  const kind = { name, orderClass, role, isRead: READS.includes(name), hasOneKey };
  if (kinds.size < KINDS_MAX) kinds.set(given, kind);
  return kind;
}

/** The requests in flight on one connection. */
export class Lane {
  readonly requests = new Queue<Request>();
  /** Indexed by rank. */
  readonly counts = [0, 0, 0, 0];
}

export class Request {
  readonly commands: Command[] = [];
  /** The slots of its keys. Requests that share one keep their order. */
  readonly slots: number[] = [];
  rank: Rank = UNORDERED;
  /** The leader of its first key. */
  leader: NodeAddress | undefined = undefined;
  staysHome = false;
  isRead = true;
  /** Whether a healthy node may take any time to reply. */
  isBlocking = false;
  /** Whether it is part of a transaction that consists of several requests. */
  isBound = false;
  /** The same for requests that the application made in one tick, as those of a pipeline are. */
  tick = 0;
  /** The number of commands without a reply. */
  unanswered = 0;
  /** Set by the scheduler. */
  number = 0;
  lane: Lane | undefined = undefined;
  round = 0;

  /** `pipeline` identifies the ioredis pipeline that the commands are part of. */
  constructor(readonly pipeline: object | undefined) {}

  /** Without `routes`, the request may use any key. */
  add(command: Command, kind: CommandKind, routes: Routes | undefined, scripts: KnownScripts): void {
    const { role, name } = kind;
    this.append(command);
    this.isRead &&= kind.isRead;
    if (role === 'ping') return;
    this.isBlocking ||=
      role === 'blocking' || name === 'dynamo' || (role === 'stream-read' && has(command, 'block', 0));
    const isKeyed = !this.isBlocking && role !== 'home' && role !== 'state';
    const keys = isKeyed && routes !== undefined ? keysOf(command, kind) : NO_KEYS;
    if (routes === undefined || keys.length === 0) {
      this.runAloneAtHome();
      return;
    }
    for (const key of keys) this.#addKey(typeof key === 'string' ? Buffer.from(key) : key, routes);
    this.raise(name === 'set' && has(command, 'nx', 2) ? ACQUIRE : kind.orderClass);
    if (role === 'script') this.#addScript(command, name, routes, scripts);
  }

  /** Adds a command that has no effect on the order. */
  append(command: Command): void {
    this.commands.push(command);
    this.unanswered++;
  }

  raise(rank: Rank): void {
    if (rank > this.rank) this.rank = rank;
  }

  runAloneAtHome(): void {
    this.rank = BARRIER;
    this.staysHome = true;
  }

  #addKey(key: Buffer, routes: Routes): void {
    const slot = routes.slotOf(key);
    const leader = routes.leaderOf(key, slot);
    this.slots.push(slot);
    this.leader ??= leader;
    if (leader === undefined) this.staysHome = true;
  }

  /** Messages keep their order only if one node publishes them all. */
  #addScript(command: Command, name: string, routes: Routes, scripts: KnownScripts): void {
    const traits = scripts.traitsOf(String(command.args[0]), !name.startsWith('evalsha'));
    if (traits === undefined || traits.mayPublish) this.runAloneAtHome();
    else if (traits.usesOnlyDeclaredKeys) return;
    else if (has(command, 'publish', 2) || has(command, 'spublish', 2)) this.runAloneAtHome();
    else if (routes.areAllLinearizable) this.raise(BARRIER);
    // Any of its undeclared keys may be one that must stay at home.
    else this.runAloneAtHome();
  }
}

function keysOf(command: Command, { name, hasOneKey }: CommandKind): readonly (string | Buffer)[] {
  const { args } = command;
  const { length } = args;
  const countAt = KEY_COUNT_AT.get(name);
  if ((countAt !== undefined && Number(args[countAt]) > length) || mayHideKeys(command, name)) return NO_KEYS;
  const found = command.getKeys();
  // ioredis appends `undefined` for a missing key, and would throw while sending it.
  if (args.length > length) {
    args.length = length;
    return NO_KEYS;
  }
  if (found.length === 0) return length > 0 && hasOneKey ? [args[0] as string] : NO_KEYS;
  // ioredis remembers the keys, including missing ones, and a command can be sent again.
  for (const key of found) if (typeof key !== 'string' && !Buffer.isBuffer(key)) return NO_KEYS;
  return found;
}

/** ioredis finds only the first destination, or none in early versions, and expects `GROUP` to be the first option. */
function mayHideKeys(command: Command, name: string): boolean {
  if (name === 'xreadgroup') return String(command.args[0]).toLowerCase() !== 'group';
  const mayStore = name === 'georadius' || name === 'georadiusbymember';
  return mayStore && (has(command, 'store', 4) || has(command, 'storedist', 4));
}

function has({ args }: Command, word: string, from: number): boolean {
  for (let at = from; at < args.length; at++) {
    const argument = args[at] as string | Buffer;
    if (argument.length === word.length && argument.toString().toLowerCase() === word) return true;
  }
  return false;
}
