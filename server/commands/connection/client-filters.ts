/** The filters of `CLIENT LIST` and `CLIENT KILL` in Redis 8.8 and Valkey 9.1, including their `NOT-` forms. */
import { flagsOf } from '../../net/connection/client-info.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import { CommandError, caught, fail, SYNTAX_ERROR } from '../command-error.js';
import { binary } from '../reply.js';
import type { Server } from '../server.js';

type Filter = (client: ClientConnection) => boolean;

/** The master and replica types are accepted but match no client. */
const CLIENT_TYPES: ReadonlySet<string> = new Set(['NORMAL', 'MASTER', 'PRIMARY', 'REPLICA', 'SLAVE', 'PUBSUB']);
/** The client flags defined by Redis and Valkey. */
const FLAGS = /^[OPbtRBrxceTUNSMIAudCkiE]+$/;
const CAPABILITIES = /^r+$/;
const NOT = 'NOT-';
const US_PER_S = 1_000_000;

/** Builds a filter from an option's value. `option` includes any `NOT-` prefix. */
type FilterMaker = (value: Buffer, server: Server, option: string) => Filter;

function textFilter(of: (client: ClientConnection) => string): FilterMaker {
  return (value) => {
    const text = value.toString('latin1');
    return (client) => of(client) === text;
  };
}

/** Matches clients that have every given letter. */
function letterFilter(known: RegExp, what: string, of: (client: ClientConnection) => string): FilterMaker {
  return (value, _server, option) => {
    const text = value.toString('latin1');
    const where = option.startsWith(NOT) ? `the ${option}` : 'the provided';
    if (!known.test(text)) fail(`ERR Unknown ${what} found in ${where} filter: ${text}`, 'latin1');
    return (client) => [...text].every((letter) => of(client).includes(letter));
  };
}

/** Matches clients whose `sinceUs` timestamp is at least the given number of seconds old. */
function ageFilter(name: string, sinceUs: (client: ClientConnection) => number): FilterMaker {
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
  ['ADDR', textFilter(({ address }) => address)],
  ['LADDR', textFilter(({ localAddress }) => localAddress)],
  ['IP', textFilter(({ address }) => address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1'))],
  ['NAME', textFilter(({ name }) => name)],
  ['LIB-NAME', textFilter(({ libraryName }) => libraryName)],
  ['LIB-VER', textFilter(({ libraryVersion }) => libraryVersion)],
  ['FLAGS', letterFilter(FLAGS, 'flags', flagsOf)],
  ['CAPA', letterFilter(CAPABILITIES, 'capa', ({ capabilities }) => capabilities)],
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
/** Filters without a `NOT-` form. */
const AGES: ReadonlyMap<string, FilterMaker> = new Map([
  ['MAXAGE', ageFilter('maxage', ({ createdUs }) => createdUs)],
  ['IDLE', ageFilter('idle', ({ lastInteractionUs }) => lastInteractionUs)],
]);

/** Unlike `KILL`, `LIST` accepts ids below 1, and its id list may end only at a known option. */
const RULES = {
  LIST: { skipsMe: false, minId: -(2n ** 63n), invalidIdError: 'ERR Invalid client ID', mayEndIds: isOption },
  KILL: { skipsMe: true, minId: 1n, invalidIdError: 'ERR client-id should be greater than 0', mayEndIds: () => true },
} as const;
type Rules = (typeof RULES)[keyof typeof RULES];

interface Selection {
  /** The clients of this node that match all filters. */
  readonly local: readonly ClientConnection[];
  /** The ids of an `ID` filter that may belong to other nodes. */
  readonly remoteIds: readonly number[];
}

/** Applies the filters of another node's command. They match nothing if this node lacks the user that they name. */
export function selectForPeer(
  server: Server,
  words: readonly string[],
  command: keyof typeof RULES,
): readonly ClientConnection[] {
  const selection = caught(() => selectClients(server, undefined, words.map(binary), command));
  return selection instanceof CommandError ? [] : selection.local;
}

/** Applies the filters in `args`. `caller` is undefined if it is connected to another node. */
export function selectClients(
  server: Server,
  caller: ClientConnection | undefined,
  args: readonly Buffer[],
  command: keyof typeof RULES,
): Selection {
  const rules = RULES[command];
  const filters: Filter[] = [];
  let remoteIds: number[] = [];
  let candidates: Iterable<ClientConnection> = server.clients;
  let skipsMe: boolean = rules.skipsMe;
  for (let at = 2; at < args.length;) {
    const option = keyword(args[at]);
    const value = args[at + 1];
    if (value === undefined) fail(SYNTAX_ERROR);
    const bare = option.startsWith(NOT) ? option.slice(NOT.length) : option;
    let filter: Filter;
    if (bare === 'ID') {
      const ids = idsFrom(args, at + 1, rules);
      const named = new Set(ids);
      filter = ({ id }) => named.has(BigInt(id));
      if (option === 'ID') {
        remoteIds = ids.map(Number).filter((id) => server.peerClients.mayBeRemote(id));
        candidates = [...named].flatMap((id) => server.clients.byId(Number(id)) ?? []).sort((a, b) => a.id - b.id);
      }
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
  const local = [...candidates].filter(
    (client) => !(skipsMe && client === caller) && filters.every((matches) => matches(client)),
  );
  return { local, remoteIds };
}

function not(filter: Filter): Filter {
  return (client) => !filter(client);
}

/** Parses client ids from index `from` up to the next option. */
function idsFrom(args: readonly Buffer[], from: number, { minId, invalidIdError, mayEndIds }: Rules): bigint[] {
  const ids: bigint[] = [];
  for (const argument of args.slice(from)) {
    const id = parseInt64(argument);
    if (id === undefined && ids.length > 0 && mayEndIds(argument)) break;
    if (id === undefined || id < minId) fail(invalidIdError);
    ids.push(id);
  }
  return ids;
}

function isOption(argument: Buffer): boolean {
  const option = keyword(argument);
  const bare = option.startsWith(NOT) ? option.slice(NOT.length) : option;
  return bare === 'ID' || option === 'SKIPME' || MAKERS.has(bare) || AGES.has(option);
}
