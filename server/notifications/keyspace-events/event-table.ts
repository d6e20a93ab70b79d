/** Maps commands to the Redis keyspace events that they emit. */

import type { Address } from '../../../cluster/ring/address.js';
import { CHANGED, IS_MISSING, NEW_CONSUMER, QUIET, REMOVED, TRIMMED, WAS_MISSING } from '../../datatypes/key-facts.js';
import type { TypeEvents } from '../../types/command-traits.js';
import { TYPE_MODULES } from '../../types/table.js';
import type { KeyAccess } from './key-access.js';

/** The event's class letter in `notify-keyspace-events`, a space, and the event name. */
export type EventName = `${string} ${string}`;

export interface KeyEvent {
  readonly name: EventName;
  readonly address: Address;
  readonly fields?: readonly string[];
}

/** By class letter and event: the commands that emit the event when they modify a key. Types add theirs. */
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
  l: { sortstore: 'sort' },
  z: { geosearchstore: 'geosearchstore', georadiusstore: 'georadius georadiusbymember' },
  g: { del: 'getdel getex delex delifeq', restore: 'restore restore-asking', copy_to: 'copy' },
};

const ALL_EVENTS: readonly TypeEvents[] = [
  ...Object.entries(CAUSES).map(([letter, causes]) => ({ letter, causes })),
  ...TYPE_MODULES.flatMap(({ events }) => events ?? []),
];

const EVENTS: ReadonlyMap<string, EventName> = new Map(
  ALL_EVENTS.flatMap(({ letter, causes }) =>
    Object.entries(causes).flatMap(([event, commands]) =>
      commands.split(' ').map((command): [string, EventName] => [command, `${letter} ${event}`]),
    ),
  ),
);

const REPLACE_DEL: ReadonlySet<EventName | undefined> = new Set(
  ALL_EVENTS.flatMap(({ letter, replacesDel }): EventName[] => (replacesDel ? [`${letter} ${replacesDel}`] : [])),
);

/** Matches `INCR` among the options of `ZADD`, which precede the first score. */
const HAS_INCR = /^(?:(?:nx|xx|gt|lt|ch) )*incr /i;

/** Returns the options of `HGETEX` or `HSETEX` in upper case, without the fields, which take `width` words each. */
function fieldOptions(words: readonly string[], width: number): string[] {
  const options = words.slice(2).map((word) => word.toUpperCase());
  const at = options.indexOf('FIELDS');
  return options.toSpliced(at, 2 + width * Number(options[at + 1]));
}

/** The type of the collection that a function creates when a command stores its result. */
const STORED_TYPES: Readonly<Record<string, string | undefined>> = { sadd: 'set', zadd: 'zset', rpush: 'list' };

/** For single-key functions whose event depends on their arguments: returns the equivalent command. */
const EQUIVALENT_COMMAND: Readonly<Record<string, ((words: readonly string[]) => string) | undefined>> = {
  zadd: (words) => (HAS_INCR.test(words.slice(2).join(' ')) ? 'zincrby' : 'zadd'),
  hgetex: (words) => (fieldOptions(words, 1).includes('PERSIST') ? 'hpersist' : 'hexpire'),
  zmpop: ([, , end]) => (end?.toUpperCase() === 'MAX' ? 'zpopmax' : 'zpopmin'),
  xgroup: ([, , subcommand]) => `xgroup-${subcommand?.toLowerCase()}`,
};

/** Commands that emit their event even if they leave an existing key unchanged. */
const NOTIFY_IF_UNCHANGED: readonly string[] = ['append', 'ltrim'];
/** Commands that emit `keymiss` if the key they would modify is missing. */
const KEYMISS_ON_WRITE: readonly string[] = ['getdel', 'getex', 'bitfield', 'xread', 'xack', 'xackdel'];
/** Commands that do not emit `keymiss` when they read a missing key. */
const NO_KEYMISS: readonly string[] = [
  ...[
    'rename',
    'renamenx',
    'move',
    'restore',
    'restore-asking',
    'msetnx',
    'msetex',
    'setrange',
    'smove',
    'incrbyfloat',
  ],
  ...['lmove', 'rpoplpush', 'blmove', 'brpoplpush'],
  ...['blpop', 'brpop', 'lmpop', 'blmpop', 'bzpopmin', 'bzpopmax', 'zmpop', 'bzmpop'],
];

type EventsOf = (accesses: readonly KeyAccess[], command: string) => KeyEvent[];

/** Commands with their own event logic. All others emit the events of each key access. */
const SPECIAL_CASES: ReadonlyMap<string, EventsOf> = new Map([
  ...rows(storeEvents, 'bitop sort sinterstore sunionstore sdiffstore zrangestore zunionstore zinterstore zdiffstore'),
  ...rows(storeEvents, 'geosearchstore georadius georadiusbymember restore restore-asking copy'),
  ...rows(renameEvents('g rename_from', 'g rename_to'), 'rename renamenx'),
  ...rows(renameEvents('g move_from', 'g move_to'), 'move'),
  ...rows(listMoveEvents, 'lmove rpoplpush blmove brpoplpush'),
]);
/** Commands that emit `new` even when they replace an existing key. */
const ALWAYS_NEW: readonly string[] = ['restore', 'restore-asking', 'copy'];

/** The commands of modules that emit no events of their own, whichever functions they call here. */
const SILENT_PREFIXES: readonly string[] = TYPE_MODULES.flatMap(({ events, redisModule }) =>
  events === undefined && redisModule !== undefined ? redisModule.prefix : [],
);

/** Returns the events for one atomic step of a command, in order. */
export const eventsOf: EventsOf = (accesses, command) => {
  const done = accesses.filter(({ flags }) => flags !== 0);
  const events = (SPECIAL_CASES.get(command) ?? defaultEvents)(done, command);
  const isSilent = SILENT_PREFIXES.some((prefix) => command.startsWith(prefix));
  return isSilent ? events.filter(({ name }) => name === 'n new' || name === 'm keymiss') : events;
};

function rows(events: EventsOf, commands: string): [string, EventsOf][] {
  return commands.split(' ').map((command) => [command, events]);
}

function has({ flags }: KeyAccess, flag: number): boolean {
  return (flags & flag) !== 0;
}

function defaultEvents(accesses: readonly KeyAccess[], command: string): KeyEvent[] {
  return accesses.flatMap((access) =>
    namesOf(access, command).map((name) => ({
      name,
      address: access.address,
      fields: name[0] === 'h' ? fieldsOf(access) : [],
    })),
  );
}

function setsFieldExpiry({ args }: KeyAccess): boolean {
  return args[0]?.toLowerCase() === 'hsetex' && fieldOptions(args, 2).some((option) => /^[EP]X/.test(option));
}

/** `HSETEX` with an expiry writes each field twice. */
function fieldsOf(access: KeyAccess): readonly string[] {
  return setsFieldExpiry(access) ? access.fields.filter((_, at) => at % 2 === 0) : access.fields;
}

/** Returns the events of replacing a key's value by `written`. */
function replacementNames(before: KeyAccess['before'], { after, args }: KeyAccess): EventName[] {
  if (before === undefined) return [];
  return before.type === (after?.type ?? STORED_TYPES[args[0]])
    ? ['o overwritten']
    : ['o overwritten', 'c type_changed'];
}

/** Returns the state of the key that `written` replaces. The command may have deleted the key first. */
function replacedBy(written: KeyAccess, accesses: readonly KeyAccess[]): KeyAccess['before'] {
  return accesses.find(({ kind, address }) => kind !== 'read' && address.name === written.address.name)?.before;
}

function namesOf(access: KeyAccess, command: string): EventName[] {
  const { kind, args, expiryMs, returnsPrevious } = access;
  const wasMissing = has(access, WAS_MISSING);
  const isChanged = has(access, CHANGED) && !has(access, QUIET);
  if (kind === 'read') return wasMissing && !NO_KEYMISS.includes(command) ? ['m keymiss'] : [];
  const names: EventName[] = [];
  if (wasMissing && (returnsPrevious || (KEYMISS_ON_WRITE.includes(command) && !isChanged))) names.push('m keymiss');
  if (wasMissing && command === 'delex' && kind === 'write') names.push('m keymiss');
  const first = args[0]?.toLowerCase() ?? command;
  const cause = EQUIVALENT_COMMAND[first]?.(args) ?? first;
  if (!isChanged && (wasMissing || !NOTIFY_IF_UNCHANGED.includes(cause))) return names;
  const keepsExpiry = args[1] === 'given if none' && (access.before?.expiryMs ?? 0) !== 0;
  // Unlike `SET`, Redis's `MSETEX` stores a value that has already expired.
  if (kind === 'delete' && command !== 'msetex' && !keepsExpiry) return wasMissing ? names : [...names, 'g del'];
  if (kind === 'expire') return [...names, expiryMs === 0 ? 'g persist' : 'g expire'];
  if (wasMissing) names.push('n new');
  const event = EVENTS.get(cause);
  if (event === '$ set') names.push(...replacementNames(access.before, access));
  // A field whose new expiry is in the past is deleted immediately, which emits `hdel`.
  if (event !== undefined) names.push(event === 'h hexpire' && has(access, REMOVED) ? 'h hdel' : event);
  if (setsFieldExpiry(access)) names.push(has(access, REMOVED) ? 'h hdel' : 'h hexpire');
  if (has(access, TRIMMED)) names.push('t xtrim');
  if (has(access, NEW_CONSUMER)) names.push('t xgroup-createconsumer');
  names.splice(cause === 'msetex' ? -1 : names.length, 0, ...expiryNames(access, command));
  if (has(access, IS_MISSING) && !REPLACE_DEL.has(event)) names.push('g del');
  return names;
}

/** Returns the event, if any, for what a write did to the key's expiry. */
function expiryNames({ args: [, mode], expiryMs, before }: KeyAccess, command: string): EventName[] {
  const hadExpiry = (before?.expiryMs ?? 0) !== 0;
  if (command === 'increx' && hadExpiry && mode === 'given if none') return [];
  if (command === 'increx' && hadExpiry && mode === 'given' && expiryMs === 0) return ['g persist'];
  return expiryMs === 0 ? [] : ['g expire'];
}

/** Returns the first write that changed a key, if any. */
function writtenIn(accesses: readonly KeyAccess[]): KeyAccess | undefined {
  return accesses.find((access) => access.kind === 'write' && has(access, CHANGED));
}

/** Events of a command that overwrites a destination key with its result, or deletes the key if the result is empty. */
function storeEvents(accesses: readonly KeyAccess[], command: string): KeyEvent[] {
  const misses = defaultEvents(
    accesses.filter(({ kind }) => kind === 'read'),
    command,
  );
  const deleted = accesses.find((access) => access.kind === 'delete' && has(access, CHANGED));
  const written = writtenIn(accesses);
  const event = EVENTS.get(command);
  if (written === undefined || event === undefined) {
    return deleted === undefined ? misses : [...misses, { name: 'g del', address: deleted.address }];
  }
  const { address } = written;
  const replacement = replacementNames(replacedBy(written, accesses), written);
  const creation: EventName[] = has(written, WAS_MISSING) && deleted === undefined ? ['n new'] : [];
  const names: EventName[] = ALWAYS_NEW.includes(command)
    ? ['n new', event, ...replacement]
    : [...creation, ...replacement, event];
  return [...misses, ...names.map((name) => ({ name, address }))];
}

/** Events of a command that moves a value to another key or database. */
function renameEvents(from: EventName, to: EventName): EventsOf {
  return (accesses) => {
    const written = writtenIn(accesses);
    const source = accesses.findLast(({ kind }) => kind === 'delete');
    if (written === undefined || source === undefined) return [];
    const { address } = written;
    return [
      { name: 'n new', address },
      { name: from, address: source.address },
      { name: to, address },
      ...replacementNames(replacedBy(written, accesses), written).map((name) => ({ name, address })),
    ];
  };
}

/** Redis emits the push to the destination list before the pop from the source. */
function listMoveEvents(accesses: readonly KeyAccess[], command: string): KeyEvent[] {
  const rotation = accesses.find(({ args: [name] }) => name === 'lmove');
  if (rotation === undefined) return defaultEvents(accesses.toReversed(), command);
  const { address, args } = rotation;
  const [, , , from, to] = args;
  if (!has(rotation, CHANGED)) return [];
  return [
    { name: to === 'LEFT' ? 'l lpush' : 'l rpush', address },
    { name: from === 'LEFT' ? 'l lpop' : 'l rpop', address },
  ];
}
