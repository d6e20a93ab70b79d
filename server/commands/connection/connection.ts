import type { LoginResult } from '../../acl/access-control.js';
import { DEFAULT_USER } from '../../acl/user-store.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';
import { announcedMode } from '../announced-mode.js';
import { clientNameError } from '../arguments/client-name.js';
import { databaseOf } from '../arguments/database-argument.js';
import { afterAuth, allFrom } from '../arguments/secret-arguments.js';
import { integerOf, keyword } from '../arguments/words.js';
import { changingSettings } from '../barriers/pipeline-barrier.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { MODULES } from '../modules.js';
import { OK, respond, simple } from '../reply.js';
import type { Server } from '../server.js';

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';
const PONG = simple('PONG');
const TOO_MANY_LOGINS = 'ERR Too many logins from this address have failed; try again later';
const NO_PASSWORD_SET =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';
const HELLO_NEEDS_LOGIN =
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time';

function ping({ connection, args, slot }: Call) {
  if (args.length > 2) fail(wrongArity('ping'));
  const [, message] = args;
  if (connection.subscriptions !== undefined && connection.resp === 2) {
    // Use the pub/sub message format, the only one a subscribed RESP2 client expects.
    respond(slot, ['pong', message ?? '']);
  } else respond(slot, message ?? PONG);
}

function echo({ args, slot }: Call) {
  respond(slot, args[1]);
}

function auth({ server, connection, args, slot }: Call) {
  if (args.length > 3) fail('ERR syntax error');
  if (args.length === 2 && server.access.users.default.needsNoPassword) fail(NO_PASSWORD_SET);
  const name = args.length === 2 ? DEFAULT_USER : (args[1]?.toString('latin1') ?? '');
  const password = args[args.length - 1] ?? Buffer.alloc(0);
  const reply = (verdict: LoginResult) => {
    if (verdict !== 'welcome') return refuse(server, slot, refusalOf(verdict));
    respond(slot, OK);
  };
  const verdict = server.access.logIn(connection, name, password, args[0]?.toString('latin1') ?? '', reply);
  if (verdict !== 'later') reply(verdict);
}

function refusalOf(verdict: Exclude<LoginResult, 'welcome'>): string {
  return verdict === 'wrong' ? WRONG_PASSWORD : TOO_MANY_LOGINS;
}

function hello({ server, connection, args, slot }: Call) {
  let resp = connection.resp;
  if (args[1] !== undefined) {
    const version = integerOf(args[1], 'ERR Protocol version is not an integer or out of range');
    // ioredis looks for NOPROTO, and then uses RESP2.
    if (version !== 2n && version !== 3n) fail('NOPROTO unsupported protocol version');
    resp = version === 2n ? 2 : 3;
  }
  const { login, name } = helloOptions(args);
  const finish = () => {
    if (!connection.login.isAuthenticated) return refuse(server, slot, HELLO_NEEDS_LOGIN);
    if (name !== undefined) connection.name = name;
    connection.resp = resp;
    writeHello(server, connection, slot, resp);
  };
  if (login === undefined) return finish();
  const conclude = (verdict: LoginResult): void =>
    verdict === 'welcome' ? finish() : refuse(server, slot, refusalOf(verdict));
  const verdict = server.access.logIn(connection, login.user, login.password, args[0].toString('latin1'), conclude);
  if (verdict !== 'later') conclude(verdict);
}

interface HelloOptions {
  login?: { readonly user: string; readonly password: Buffer };
  name?: string;
}

/** Validates all options before any takes effect. If an option is repeated, the last one counts. */
function helloOptions(args: readonly Buffer[]): HelloOptions {
  const options: HelloOptions = {};
  for (let at = 2; at < args.length;) {
    const option = keyword(args[at]);
    const [first, second] = [args[at + 1], args[at + 2]];
    if (option === 'AUTH' && first !== undefined && second !== undefined) {
      options.login = { user: first.toString('latin1'), password: second };
      at += 3;
    } else if (option === 'SETNAME' && first !== undefined) {
      options.name = first.toString('latin1');
      const refusal = clientNameError(options.name);
      if (refusal !== undefined) fail(refusal);
      at += 2;
    } else {
      fail(`ERR Syntax error in HELLO option '${args[at].toString('latin1')}'`, 'latin1');
    }
  }
  return options;
}

function writeHello(server: Server, connection: ClientConnection, slot: ReplySlot, resp: RespVersion): void {
  slot.out.resp = resp;
  respond(slot, {
    server: 'redis',
    version: server.config.announceVersion,
    proto: resp,
    id: connection.id,
    mode: announcedMode(server),
    role: 'master',
    modules: MODULES,
  });
}

function quit({ server, connection, slot }: Call) {
  server.node.pubSub.withdrawn(server.subscribers.removeAll(connection), () => respond(slot, OK));
  connection.closeAfterReplies();
}

function reset({ server, connection, slot }: Call) {
  connection.select(0);
  connection.resp = 2;
  connection.name = '';
  connection.isReadonly = false;
  connection.isAsking = false;
  connection.isNoEvict = false;
  connection.isNoTouch = false;
  connection.requests.order.mode = undefined;
  connection.knowsMasters = false;
  connection.endTransaction();
  if (connection.isMonitor) server.monitors.remove(connection);
  server.tracking.end(connection);
  connection.replies.setMode('on', slot);
  server.access.resetLogin(connection.login);
  slot.out.resp = 2;
  server.node.pubSub.withdrawn(server.subscribers.removeAll(connection), () => respond(slot, simple('RESET')));
}

function select({ server, caller, args, slot }: Call) {
  caller.select(databaseOf(server, args[1]));
  respond(slot, OK);
}

export const connectionCommands: readonly CommandRow[] = [
  {
    name: 'auth',
    summary: 'Log in with a password, and optionally a user name',
    secretArguments: allFrom(1),
    run: changingSettings(auth),
  },
  { name: 'ping', summary: 'Returns PONG, or the message', run: ping },
  { name: 'echo', summary: 'Returns the message', run: echo },
  {
    name: 'hello',
    summary: 'Selects the protocol version and returns server information',
    secretArguments: afterAuth,
    run: changingSettings(hello),
  },
  { name: 'quit', summary: 'Closes the connection after all replies are sent', run: quit },
  { name: 'reset', summary: 'Resets the connection to the state of a new one', run: changingSettings(reset) },
  { name: 'select', summary: 'Selects the database of this connection, even in cluster mode', run: select },
];
