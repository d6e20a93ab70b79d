/** Which events of Redis commands cause. */
import type { Address } from '../../../cluster/ring/address.js';
import { CHANGED, IS_MISSING, NEW_CONSUMER, QUIET, REMOVED, TRIMMED, WAS_MISSING } from '../../datatypes/key-facts.js';
import type { Deed } from './deed.js';

/** An event, behind the letter of its class in `notify-keyspace-events`. */
export type EventName = `${string} ${string}`;

export interface KeyEvent {
  readonly name: EventName;
  readonly address: Address;
}

/** For each class the events, and the commands that cause them where they change a key. */
const CAUSES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  $: {
    set: 'set setnx setex psetex getset mset msetnx msetex bitop',
    append: 'append',
    setrange: 'setrange',
    setbit: 'setbit bitfield',
    incrby: 'incr decr incrby decrby',
    incrbyfloat: 'incrbyfloat',
    pfadd: 'pfadd pfmerge',
  },
  l: {
    lpush: 'lpush lpushx',
    rpush: 'rpush rpushx',
    lpop: 'lpop',
    rpop: 'rpop',
    lset: 'lset',
    linsert: 'linsert',
    lrem: 'lrem',
    ltrim: 'ltrim',
    sortstore: 'sort',
  },
  s: {
    sadd: 'sadd',
    srem: 'srem',
    spop: 'spop',
    sinterstore: 'sinterstore',
    sunionstore: 'sunionstore',
    sdiffstore: 'sdiffstore',
  },
  h: {
    hset: 'hset hmset hsetnx hsetex',
    hincrby: 'hincrby',
    hincrbyfloat: 'hincrbyfloat',
    hdel: 'hdel hgetdel',
    hexpire: 'hexpire hpexpire hexpireat hpexpireat',
    hpersist: 'hpersist',
  },
  z: {
    zadd: 'zadd geoadd',
    zincr: 'zincrby',
    zrem: 'zrem',
    zremrangebyrank: 'zremrangebyrank',
    zremrangebyscore: 'zremrangebyscore',
    zremrangebylex: 'zremrangebylex',
    zpopmin: 'zpopmin',
    zpopmax: 'zpopmax',
    zrangestore: 'zrangestore',
    zunionstore: 'zunionstore',
    zinterstore: 'zinterstore',
    zdiffstore: 'zdiffstore',
    geosearchstore: 'geosearchstore',
    georadiusstore: 'georadius georadiusbymember',
  },
  t: {
    xadd: 'xadd',
    xdel: 'xdel xdelex xackdel',
    xsetid: 'xsetid',
    'xgroup-create': 'xgroup-create',
    'xgroup-setid': 'xgroup-setid',
    'xgroup-destroy': 'xgroup-destroy',
    'xgroup-delconsumer': 'xgroup-delconsumer',
  },
  a: {
    arset: 'arset',
    armset: 'armset',
    ardel: 'ardel',
    ardelrange: 'ardelrange',
    arinsert: 'arinsert',
    arring: 'arring',
    arseek: 'arseek',
  },
  g: { del: 'getdel getex delex delifeq', restore: 'restore restore-asking', copy_to: 'copy' },
};

const EVENTS: ReadonlyMap<string, EventName> = new Map(
  Object.entries(CAUSES).flatMap(([letter, events]) =>
    Object.entries(events).flatMap(([event, commands]) =>
      commands.split(' ').map((command): [string, EventName] => [command, `${letter} ${event}`]),
    ),
  ),
);

/** `INCR` among the options of `ZADD`, which stand before the first score. */
const ADDS_UP = /^(?:(?:nx|xx|gt|lt|ch) )*incr /i;

/** An expiry among the options of `HSETEX`. */
const GIVES_EXPIRY = /^hsetex .* (?:EX|PX|EXAT|PXAT) /i;

/** The command that a function of one key stands for, if its name does not say it. */
const MEANT: Readonly<Record<string, ((words: readonly string[]) => string) | undefined>> = {
  zadd: (words) => (ADDS_UP.test(words.slice(2).join(' ')) ? 'zincrby' : 'zadd'),
  hgetex: ([, , option]) => (option?.toUpperCase() === 'PERSIST' ? 'hpersist' : 'hexpire'),
  zmpop: ([, , end]) => (end?.toUpperCase() === 'MAX' ? 'zpopmax' : 'zpopmin'),
  xgroup: ([, , subcommand]) => `xgroup-${subcommand?.toLowerCase()}`,
};

/** These cause their event also where they leave an existing key as it was. */
const EVEN_UNCHANGED: readonly string[] = ['append', 'ltrim'];
/** They tell that the key is missing which they change. */
const LOOKING: readonly string[] = ['getdel', 'getex', 'bitfield', 'xread', 'xack'];
/** They tell of no other missing key that they read. */
const SILENT: readonly string[] = [
  ...['rename', 'renamenx', 'move', 'restore', 'restore-asking', 'msetnx', 'setrange', 'smove', 'incrbyfloat'],
  ...['lmove', 'rpoplpush', 'blmove', 'brpoplpush'],
];

type EventsOf = (deeds: readonly Deed[], command: string) => KeyEvent[];

/** All others cause the events of each thing that they do. */
const OTHERWISE: ReadonlyMap<string, EventsOf> = new Map([
  ...rows(storing, 'bitop sort sinterstore sunionstore sdiffstore zrangestore zunionstore zinterstore zdiffstore'),
  ...rows(storing, 'geosearchstore georadius georadiusbymember restore restore-asking copy'),
  ...rows(taking('g rename_from', 'g rename_to'), 'rename renamenx'),
  ...rows(taking('g move_from', 'g move_to'), 'move'),
  ...rows(moving, 'lmove rpoplpush blmove brpoplpush'),
]);
/** They make a new key also in place of an old one. */
const RENEWING: readonly string[] = ['restore', 'restore-asking', 'copy'];

/** The events of what a command has done in one step, in their order. */
export const eventsOf: EventsOf = (deeds, command) => {
  const done = deeds.filter(({ facts }) => facts !== 0);
  return (OTHERWISE.get(command) ?? each)(done, command);
};

function rows(events: EventsOf, commands: string): [string, EventsOf][] {
  return commands.split(' ').map((command) => [command, events]);
}

function has({ facts }: Deed, flag: number): boolean {
  return (facts & flag) !== 0;
}

function each(deeds: readonly Deed[], command: string): KeyEvent[] {
  return deeds.flatMap((deed) => namesOf(deed, command).map((name) => ({ name, address: deed.address })));
}

function namesOf(deed: Deed, command: string): EventName[] {
  const { kind, words, expiryMs, looks } = deed;
  const wasMissing = has(deed, WAS_MISSING);
  const isChanged = has(deed, CHANGED) && !has(deed, QUIET);
  if (kind === 'read') return wasMissing && !SILENT.includes(command) ? ['m keymiss'] : [];
  const names: EventName[] = [];
  if (wasMissing && (looks || (LOOKING.includes(command) && !isChanged))) names.push('m keymiss');
  const first = words[0]?.toLowerCase() ?? command;
  const by = MEANT[first]?.(words) ?? first;
  if (!isChanged && (wasMissing || !EVEN_UNCHANGED.includes(by))) return names;
  if (kind === 'delete') return [...names, 'g del'];
  if (kind === 'expire') return [...names, expiryMs === 0 ? 'g persist' : 'g expire'];
  if (wasMissing) names.push('n new');
  const event = EVENTS.get(by);
  // Fields whose time is over are deleted at once.
  if (event !== undefined) names.push(event === 'h hexpire' && has(deed, REMOVED) ? 'h hdel' : event);
  if (GIVES_EXPIRY.test(words.join(' '))) names.push(has(deed, REMOVED) ? 'h hdel' : 'h hexpire');
  if (has(deed, TRIMMED)) names.push('t xtrim');
  if (has(deed, NEW_CONSUMER)) names.push('t xgroup-createconsumer');
  if (expiryMs !== 0) names.push('g expire');
  if (has(deed, IS_MISSING)) names.push('g del');
  return names;
}

/** What was written into a key; undefined: nothing. */
function writtenIn(deeds: readonly Deed[]): Deed | undefined {
  return deeds.find((deed) => deed.kind === 'write' && has(deed, CHANGED));
}

/** A result takes the place of what a key held; without one, the key is deleted. */
function storing(deeds: readonly Deed[], command: string): KeyEvent[] {
  const misses = each(
    deeds.filter(({ kind }) => kind === 'read'),
    command,
  );
  const deleted = deeds.find((deed) => deed.kind === 'delete' && has(deed, CHANGED));
  const written = writtenIn(deeds);
  const event = EVENTS.get(command);
  if (written === undefined || event === undefined) {
    return deleted === undefined ? misses : [...misses, { name: 'g del', address: deleted.address }];
  }
  const { address } = written;
  const isNew = RENEWING.includes(command) || (has(written, WAS_MISSING) && deleted === undefined);
  return [...misses, ...(isNew ? [{ name: 'n new', address } as const] : []), { name: event, address }];
}

/** A key gets what another one held. */
function taking(from: EventName, to: EventName): EventsOf {
  return (deeds) => {
    const written = writtenIn(deeds);
    const source = deeds.findLast(({ kind }) => kind === 'delete');
    if (written === undefined || source === undefined) return [];
    const { address } = written;
    return [
      { name: 'n new', address },
      { name: from, address: source.address },
      { name: to, address },
    ];
  };
}

/** Redis adds a value to the one list before it removes it from the other. */
function moving(deeds: readonly Deed[], command: string): KeyEvent[] {
  const turned = deeds.find(({ words: [name] }) => name === 'lmove');
  if (turned === undefined) return each(deeds.toReversed(), command);
  const { address, words } = turned;
  const [, , , from, to] = words;
  if (!has(turned, CHANGED)) return [];
  return [
    { name: to === 'LEFT' ? 'l lpush' : 'l rpush', address },
    { name: from === 'LEFT' ? 'l lpop' : 'l rpop', address },
  ];
}
