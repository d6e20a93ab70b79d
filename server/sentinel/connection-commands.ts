/** Logins, client names and subscriptions on the Sentinel port. */
import { DEFAULT_USER } from '../acl/user-store.js';
import { clientNameError } from '../commands/arguments/client-name.js';
import { fail } from '../commands/command-error.js';
import { binary, OK, type Reply, simple, writeReply } from '../commands/reply.js';
import { ANY, type Command, type Commands, container, type SentinelClient } from './command.js';
import { SUBSCRIPTIONS_MAX, TOPIC_BYTES_MAX } from './limits.js';

export const LOGIN_NEEDED = 'NOAUTH Authentication required.';
const NO_PASSWORD =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';

type TopicKind = 'channels' | 'patterns';

/** Pub/sub messages: pushes in RESP3, and arrays in RESP2. */
export function pushes(messages: readonly (readonly Reply[])[]): Reply {
  return (out) => {
    for (const items of messages) {
      out.push(items.length);
      for (const item of items) writeReply(out, item);
    }
  };
}

function logIn(client: SentinelClient, user: string, password: string): Reply {
  return client.logIn(user, password) ? OK : fail('WRONGPASS invalid username-password pair or user is disabled.');
}

function auth(client: SentinelClient, args: readonly string[]): Reply {
  if (args.length === 2) return logIn(client, args[0], args[1]);
  return client.server.config.sentinelRequirepass === '' ? fail(NO_PASSWORD) : logIn(client, DEFAULT_USER, args[0]);
}

function setName(client: SentinelClient, [name]: readonly string[]): Reply {
  const error = clientNameError(name);
  if (error !== undefined) fail(error);
  client.name = name;
  return OK;
}

function hello(client: SentinelClient, [version = `${client.resp}`, ...options]: readonly string[]): Reply {
  if (version !== '2' && version !== '3') fail('NOPROTO unsupported protocol version');
  let credentials: readonly string[] | undefined;
  let name: readonly string[] | undefined;
  for (let option = options.shift(); option !== undefined; option = options.shift()) {
    if (/^auth$/i.test(option) && options.length >= 2) credentials = options.splice(0, 2);
    else if (/^setname$/i.test(option) && options.length >= 1) name = options.splice(0, 1);
    else fail(`ERR Syntax error in HELLO option '${option}'`);
  }
  if (credentials !== undefined) auth(client, credentials);
  if (client.needsAuth) fail(LOGIN_NEEDED);
  if (name !== undefined) setName(client, name);
  client.resp = version === '2' ? 2 : 3;
  const { id, resp: proto, server } = client;
  return { server: 'redis', version: server.config.announceVersion, proto, id, mode: 'sentinel', modules: [] };
}

function subscriptionCount({ channels, patterns }: SentinelClient): number {
  return channels.size + patterns.size;
}

function ping(client: SentinelClient, args: readonly string[]): Reply {
  if (client.resp === 2 && subscriptionCount(client) > 0) return ['pong', binary(args.at(0) ?? '')];
  return args.length === 0 ? simple('PONG') : binary(args[0]);
}

function subscribe(name: string, kind: TopicKind): Command {
  const run = (client: SentinelClient, topics: readonly string[]): Reply => {
    if (
      subscriptionCount(client) + topics.length > SUBSCRIPTIONS_MAX ||
      topics.some(({ length }) => length > TOPIC_BYTES_MAX)
    )
      fail(`ERR the Sentinel port allows ${SUBSCRIPTIONS_MAX} subscriptions of up to ${TOPIC_BYTES_MAX} bytes`);
    const add = (topic: string): Reply[] => {
      client[kind].add(topic);
      return [name, binary(topic), subscriptionCount(client)];
    };
    return pushes(topics.map(add));
  };
  return [1, ANY, run];
}

function unsubscribe(name: string, kind: TopicKind): Command {
  const run = (client: SentinelClient, given: readonly string[]): Reply => {
    const topics = given.length > 0 ? given : [...client[kind]];
    const remove = (topic: string): Reply[] => {
      client[kind].delete(topic);
      return [name, binary(topic), subscriptionCount(client)];
    };
    return pushes(topics.length > 0 ? topics.map(remove) : [[name, undefined, subscriptionCount(client)]]);
  };
  return [0, ANY, run];
}

function quit(client: SentinelClient): Reply {
  client.isQuitting = true;
  return OK;
}

const CLIENT_SUBCOMMANDS: Commands = {
  id: [0, 0, ({ id }) => id],
  getname: [0, 0, ({ name }) => name || undefined],
  setname: [1, 1, setName],
  // Libraries send their name and version when they connect. Nothing on this port shows them.
  setinfo: [2, 2, () => OK],
};

export const CONNECTION_COMMANDS: Commands = {
  auth: [1, 2, auth],
  hello: [0, ANY, hello],
  ping: [0, 1, ping],
  quit: [0, ANY, quit],
  client: container('client', CLIENT_SUBCOMMANDS, ['ID', 'GETNAME', 'SETNAME <name>', 'SETINFO <attribute> <value>']),
  subscribe: subscribe('subscribe', 'channels'),
  psubscribe: subscribe('psubscribe', 'patterns'),
  unsubscribe: unsubscribe('unsubscribe', 'channels'),
  punsubscribe: unsubscribe('punsubscribe', 'patterns'),
};
