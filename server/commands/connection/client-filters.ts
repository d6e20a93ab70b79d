/** Which connections `CLIENT LIST` tells of and `CLIENT KILL` closes: the options of Redis 8.8 and Valkey 9.1, each with its `NOT-`. */
import { flagsOf } from '../../net/connection/client-line.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import type { Server } from '../server.js';

type Filter = (client: ClientConnection) => boolean;

/** There are no masters and no replicas. */
const CLIENT_TYPES: ReadonlySet<string> = new Set(['NORMAL', 'MASTER', 'PRIMARY', 'REPLICA', 'SLAVE', 'PUBSUB']);
/** Those that Redis and Valkey know. */
const FLAGS = /^[OPbtRBrxceTUNSMIAudCkiE]+$/;
const CAPABILITIES = /^r+$/;
const NOT = 'NOT-';
const US_PER_S = 1_000_000;

/** Makes a filter of a value. `option`: with its `NOT-`. */
type FilterMaker = (value: Buffer, server: Server, option: string) => Filter;

function textual(of: (client: ClientConnection) => string): FilterMaker {
  return (value) => {
    const text = value.toString('latin1');
    return (client) => of(client) === text;
  };
}

/** Each letter must be there. */
function lettered(known: RegExp, what: string, of: (client: ClientConnection) => string): FilterMaker {
  return (value, _server, option) => {
    const text = value.toString('latin1');
    const where = option.startsWith(NOT) ? `the ${option}` : 'the provided';
    if (!known.test(text)) fail(`ERR Unknown ${what} found in ${where} filter: ${text}`, 'latin1');
    return (client) => [...text].every((letter) => of(client).includes(letter));
  };
}

/** A time of at least so many seconds. */
function aged(name: string, sinceUs: (client: ClientConnection) => number): FilterMaker {
  return (value, { clock }) => {
    const seconds = integerOf(value, `ERR ${name} is not an integer or out of range`);
    if (seconds < 1n) fail(`ERR ${name} should be greater than 0`);
    const latestUs = clock.monotonicUs() - Number(seconds) * US_PER_S;
    return (client) => sinceUs(client) <= latestUs;
  };
}

const MAKERS: ReadonlyMap<string, FilterMaker> = new Map<string, FilterMaker>([
  [
    'TYPE',
    (value) => {
      const type = keyword(value);
      if (!CLIENT_TYPES.has(type)) fail(`ERR Unknown client type '${value.toString('latin1')}'`, 'latin1');
      return ({ subscriptions }) => type === (subscriptions === undefined ? 'NORMAL' : 'PUBSUB');
    },
  ],
  [
    'USER',
    (value, { access }) => {
      const name = value.toString('latin1');
      if (access.users.find(name) === undefined) fail(`ERR No such user '${name}'`, 'latin1');
      return ({ login }) => login.user.name === name;
    },
  ],
  ['ADDR', textual(({ address }) => address)],
  ['LADDR', textual(({ localAddress }) => localAddress)],
  ['IP', textual(({ address }) => address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1'))],
  ['NAME', textual(({ name }) => name)],
  ['LIB-NAME', textual(({ libraryName }) => libraryName)],
  ['LIB-VER', textual(({ libraryVersion }) => libraryVersion)],
  ['FLAGS', lettered(FLAGS, 'flags', flagsOf)],
  ['CAPA', lettered(CAPABILITIES, 'capa', ({ capabilities }) => capabilities)],
  [
    'DB',
    (value, { config }, option) => {
      const db = parseInt64(value);
      if (db === undefined) fail(`ERR ${option} is not an integer or out of range`, 'latin1');
      if (db < 0n || db >= BigInt(config.databases)) {
        fail(`ERR ${option} number should be between 0 and ${config.databases - 1}`, 'latin1');
      }
      return ({ selected }) => BigInt(selected) === db;
    },
  ],
]);
/** They have no `NOT-`. */
const AGES: ReadonlyMap<string, FilterMaker> = new Map([
  ['MAXAGE', aged('maxage', ({ createdUs }) => createdUs)],
  ['IDLE', aged('idle', ({ lastInteractionUs }) => lastInteractionUs)],
]);

/** `LIST` also takes ids such as there never are, and wants none that is no number. */
const RULES = {
  LIST: { skipsMe: false, leastId: -(2n ** 63n), noId: 'ERR Invalid client ID', mayEndIds: isOption },
  KILL: { skipsMe: true, leastId: 1n, noId: 'ERR client-id should be greater than 0', mayEndIds: () => true },
} as const;
type Rules = (typeof RULES)[keyof typeof RULES];

/** The clients that fit all options in `args`. */
export function filteredClients(
  server: Server,
  asker: ClientConnection,
  args: readonly Buffer[],
  command: keyof typeof RULES,
): ClientConnection[] {
  const rules = RULES[command];
  const filters: Filter[] = [];
  let skipsMe: boolean = rules.skipsMe;
  for (let at = 2; at < args.length; ) {
    const option = keyword(args[at]);
    const value = args[at + 1];
    if (value === undefined) fail(SYNTAX_ERROR);
    const bare = option.startsWith(NOT) ? option.slice(NOT.length) : option;
    let filter: Filter;
    if (bare === 'ID') {
      const ids = idsFrom(args, at + 1, rules);
      filter = ({ id }) => ids.includes(BigInt(id));
      at += 1 + ids.length;
    } else {
      const maker = MAKERS.get(bare) ?? AGES.get(option);
      if (option === 'SKIPME' && /^(?:yes|no)$/i.test(value.toString('latin1'))) skipsMe = keyword(value) === 'YES';
      else if (maker === undefined) fail(SYNTAX_ERROR);
      filter = maker?.(value, server, option) ?? (() => true);
      at += 2;
    }
    filters.push(bare === option ? filter : not(filter));
  }
  return [...server.clients].filter(
    (client) => !(skipsMe && client === asker) && filters.every((matches) => matches(client)),
  );
}

function not(filter: Filter): Filter {
  return (client) => !filter(client);
}

/** All ids from there up to the next option. */
function idsFrom(args: readonly Buffer[], from: number, { leastId, noId, mayEndIds }: Rules): bigint[] {
  const ids: bigint[] = [];
  for (const argument of args.slice(from)) {
    const id = parseInt64(argument);
    if (id === undefined && ids.length > 0 && mayEndIds(argument)) break;
    if (id === undefined || id < leastId) fail(noId);
    ids.push(id);
  }
  return ids;
}

function isOption(argument: Buffer): boolean {
  const option = keyword(argument);
  const bare = option.startsWith(NOT) ? option.slice(NOT.length) : option;
  return bare === 'ID' || option === 'SKIPME' || MAKERS.has(bare) || AGES.has(option);
}
