import type { Failure } from '../../cluster/failure.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';
import { audit, type Log } from '../../cluster/ports/log.js';
import type { Timers } from '../../cluster/ports/timers.js';
import { TOPIC_KINDS } from '../../cluster/services/pubsub/topics.js';
import { QuietLog } from '../../cluster/wire/quiet-log.js';
import type { Config } from '../config/config.js';
import type { Settings } from '../config/settings.js';
import type { Subscriptions } from '../notifications/pubsub/subscriptions.js';
import type { Command, CommandTable } from '../protocol/catalog/command-table.js';
import { AccessLog, type DenialContext, type DenialReason } from './access-log.js';
import { WAITING_MAX } from './limits.js';
import { Login } from './login.js';
import { LoginDelay } from './login-delay.js';
import { isOneOf } from './password.js';
import { type Denial, denialOf } from './permission.js';
import { isLoopback, PROTECTED } from './protected-mode.js';
import type { User } from './user.js';
import { UserStore } from './user-store.js';

/** The parts of a connection that matter for its rights. */
export interface AccessClient {
  readonly login: Login;
  /** `host:port`. */
  readonly address: string;
  readonly isClosed: boolean;
  /** Whether its requests belong to a transaction. */
  readonly isInTransaction: boolean;
  readonly subscriptions: Subscriptions | undefined;
  /** Its line in `CLIENT LIST`. */
  describe(nowUs: number): string;
  close(reason: string): void;
  closeAfterReplies(): void;
}

/** `too many`: the password was not checked, because too many logins from that address waited. */
export type LoginVerdict = 'welcome' | 'wrong' | 'too many';

export interface AccessParts {
  readonly settings: Settings;
  readonly commands: CommandTable;
  readonly clients: Iterable<AccessClient>;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly log: Log;
}

/** Where all nodes keep their users. */
type SharedUsers = Pick<ClusterNode, 'users' | 'configuredUsers'>;

/** The rights of users: logins, permissions and refusals. */
export class AccessControl {
  readonly users: UserStore;
  readonly log: AccessLog;
  /** How much was refused since the start, by reason (`INFO stats`). */
  readonly denied: Record<DenialReason, number> = { auth: 0, command: 0, key: 0, channel: 0 };
  readonly #parts: AccessParts;
  readonly #quietLog: QuietLog;
  readonly #delay: LoginDelay;
  /** Logins that wait, by address. */
  readonly #waiting = new Map<string, number>();
  /** Undefined: this node has users of its own. */
  #shared: SharedUsers | undefined;
  /** Up to when all users were replaced. */
  #replacedUpTo = 0;

  /** Throws `ConfigError` if the users of the configuration or of the ACL file can't be read. */
  constructor(parts: AccessParts) {
    const { settings, clock } = parts;
    this.#parts = parts;
    this.users = new UserStore(settings, parts.commands);
    this.log = new AccessLog(clock, () => settings.config.acllogMaxLen);
    this.#quietLog = new QuietLog(clock, parts.log);
    this.#delay = new LoginDelay(clock, () => settings.config.loginDelayMaxMs);
    this.users.onChange(() => this.#refreshAll());
    this.#warnOfOpenDoor();
  }

  /** From now on all nodes have the same users. One whom nobody has changed yet is as the configuration says. */
  share(shared: SharedUsers): void {
    this.#shared = shared;
    shared.configuredUsers.read(this.users.texts());
    shared.users.onHeard(() => this.#follow());
    this.#follow();
  }

  /**
   * Tells all nodes what has just become of these users; `isAll`: there are no others. Resolves when it is on the disks of all that can
   * be reached. Undefined: there is nobody to tell.
   */
  tell(names: Iterable<string>, isAll = false): Promise<Failure | undefined> | undefined {
    const shared = this.#shared;
    if (shared === undefined) return undefined;
    const told = shared.users.change(new Map([...names].map((name) => [name, this.users.textOf(name)])), isAll);
    this.#replacedUpTo = shared.users.state.flushedUpTo;
    return told.then((failure) => {
      // Nobody has taken it, so it does not hold here either.
      if (failure?.code === 'Refused') this.#follow();
      return failure;
    });
  }

  /** The configuration of this node, or its ACL file, says now what holds. */
  configured(): void {
    this.#shared?.configuredUsers.written(this.users.texts());
  }

  /** The login of a new connection. */
  open(): Login {
    const login = new Login(this.users.default);
    this.begin(login);
    return login;
  }

  /** Lets this program's own client do everything, whatever the users may. */
  trust(login: Login): void {
    login.user = this.users.unrestricted();
    login.isAuthenticated = true;
    this.#refresh(login);
  }

  /** Resets a login to that of a new connection: the default user, who may have to log in. */
  begin(login: Login): void {
    login.user = this.users.default;
    login.isAuthenticated = login.user.isOpen;
    this.#refresh(login);
  }

  /** The error for a connection that is turned away at once (Redis's protected mode). Undefined if it is not. */
  doorFault(remoteAddress: string | undefined): string | undefined {
    if (!this.#config.protectedMode || !this.users.default.needsNoPassword) return undefined;
    return isLoopback(remoteAddress) ? undefined : PROTECTED;
  }

  /**
   * Checks a password: at once, or later if logins from that address keep failing. Then `late` is called, for which the
   * connection's further requests have to wait. `command`: the command that asked for the login, as the client wrote it.
   */
  logIn(
    client: AccessClient,
    name: string,
    password: Buffer,
    command: string,
    late: (verdict: LoginVerdict) => void,
  ): LoginVerdict | 'later' {
    const host = hostOf(client);
    const delayMs = this.#delay.delayMsOf(host);
    if (delayMs === 0) return this.#judge(client, host, name, password, command);
    const waiting = this.#waiting.get(host) ?? 0;
    const isLookedAt = waiting < WAITING_MAX;
    if (isLookedAt) this.#waiting.set(host, waiting + 1);
    this.#parts.timers.after(delayMs, () => {
      if (isLookedAt) this.#endWaiting(host);
      if (isLookedAt && !client.isClosed) late(this.#judge(client, host, name, password, command));
      else late(this.#refuseUnseen(client, name, command));
    });
    return 'later';
  }

  /** What the connection's user may not do of this request, whose arity has been checked. A refusal is recorded. */
  denial(
    client: AccessClient,
    command: Command,
    args: readonly Buffer[],
    context: DenialContext = contextOf(client),
  ): Denial | undefined {
    const denial = denialOf(client.login.user, command, args);
    if (denial === undefined) return undefined;
    const object = denial.kind !== 'command' ? (args[denial.position]?.toString('latin1') ?? '') : command.fullName;
    this.#note(client, denial.kind, object, client.login.user.name, context);
    return denial;
  }

  /** Creates or changes a user. Returns Redis's error, without its code, if that fails. */
  setUser(name: string, rules: readonly string[], by: AccessClient): string | undefined {
    const refusal = this.users.set(name, rules);
    if (refusal === undefined) {
      this.#audit(by, 'user set', name);
      this.#closeListeners(name, by);
    }
    return refusal;
  }

  /** Removes users and closes their connections. Returns how many there were. `by` still gets the reply. */
  deleteUsers(names: readonly string[], by: AccessClient): number {
    const removed = this.users.delete(names);
    for (const { name } of removed) this.#audit(by, 'user removed', name);
    this.#closeAll(removed, by);
    return removed.size;
  }

  /**
   * Reads the ACL file again, and closes the connections of all users but the default one, as Redis 7.0 does. Returns
   * the error if that fails.
   */
  reload(by: AccessClient): string | undefined {
    const outcome = this.users.load();
    if (typeof outcome === 'string') return outcome;
    this.#audit(by, 'users loaded');
    this.#warnOfOpenDoor();
    this.#closeAll(outcome, by);
    return undefined;
  }

  resetCounts(): void {
    Object.assign(this.denied, { auth: 0, command: 0, key: 0, channel: 0 });
  }

  get #config(): Config {
    return this.#parts.settings.config;
  }

  #judge(client: AccessClient, host: string, name: string, password: Buffer, command: string): LoginVerdict {
    const user = this.users.find(name);
    // The same work is done for users who do not exist, so that the time tells nothing.
    const isKnown = isOneOf(password, user?.passwords ?? []);
    if (user?.isOn !== true || !(isKnown || user.needsNoPassword)) {
      this.#delay.failed(host);
      this.#noteFailure(client, name, command);
      return 'wrong';
    }
    client.login.user = user;
    client.login.isAuthenticated = true;
    this.#refresh(client.login);
    return 'welcome';
  }

  #refuseUnseen(client: AccessClient, name: string, command: string): LoginVerdict {
    this.#noteFailure(client, name, command);
    return 'too many';
  }

  #noteFailure(client: AccessClient, name: string, command: string): void {
    this.#note(client, 'auth', command, name, contextOf(client));
    // If there is no user of this name, it may be a password that was typed in the wrong place.
    const who = this.users.find(name) === undefined ? undefined : name;
    this.#quietLog.warn(hostOf(client), audit(who, client.address, 'login failed'), 'a login has failed');
  }

  #note(client: AccessClient, reason: DenialReason, object: string, user: string, context: DenialContext): void {
    this.denied[reason]++;
    this.log.add({ reason, context, object, user, client: client.describe(this.#parts.clock.monotonicUs()) });
  }

  /** Logs who has changed the users. */
  #audit(by: AccessClient, what: string, user?: string): void {
    this.#parts.log.info(
      { ...audit(by.login.user.name, by.address, what), user },
      'the users of this node have changed',
    );
  }

  /** Takes over what other nodes have told. */
  #follow(): void {
    if (this.#shared === undefined) return;
    const { users, configuredUsers } = this.#shared;
    const { removed, changed } = this.users.follow(configuredUsers.inForce(users.state));
    const names = [...changed, ...[...removed].map(({ name }) => name)];
    if (names.length > 0) {
      const fields = { ...audit(undefined, 'another node', 'users changed'), users: names.join(', ') };
      this.#parts.log.info(fields, 'the users of this node have changed');
    }
    for (const name of changed) this.#closeListeners(name);
    // `ACL LOAD` closes the same connections here as at the node that has loaded its file.
    const { flushedUpTo } = users.state;
    const areReplaced = flushedUpTo > this.#replacedUpTo;
    this.#replacedUpTo = flushedUpTo;
    const named = areReplaced ? this.users.all().filter((user) => user !== this.users.default) : [];
    this.#closeAll(new Set([...removed, ...named]));
  }

  /** As in Redis, if a file does not name the user `default`, that user is open, whatever `requirepass` says. */
  #warnOfOpenDoor(): void {
    const { requirepass, aclfile } = this.#config;
    const { isOpen, isUnrestricted } = this.users.default;
    if (aclfile === '' || !isOpen || (requirepass === '' && !isUnrestricted)) return;
    const reason = 'the ACL file does not give the user default a password';
    const effect = isUnrestricted ? 'who connects may do everything' : "'requirepass' has no effect";
    this.#parts.log.warn({ aclfile }, `${effect}: ${reason}`);
  }

  #endWaiting(host: string): void {
    const waiting = this.#waiting.get(host) ?? 0;
    if (waiting > 1) this.#waiting.set(host, waiting - 1);
    else this.#waiting.delete(host);
  }

  #refreshAll(): void {
    for (const { login } of this.#parts.clients) this.#refresh(login);
  }

  #refresh(login: Login): void {
    login.isStranger = !login.isAuthenticated && !this.users.default.isOpen;
    login.isUnrestricted = !login.isStranger && login.user.isUnrestricted;
  }

  /** As in Redis, who has subscribed to what its user may not use any more is disconnected. */
  #closeListeners(name: string, by?: AccessClient): void {
    for (const client of this.#parts.clients) {
      const { subscriptions, login } = client;
      if (subscriptions === undefined || login.user.name !== name) continue;
      const mayStay = TOPIC_KINDS.every((kind) =>
        [...subscriptions.names(kind)].every((topic) => login.user.mayUse(topic, kind === 'pattern')),
      );
      if (mayStay) continue;
      if (client === by) client.closeAfterReplies();
      else client.close('its user may not use its channels any more');
    }
  }

  #closeAll(users: ReadonlySet<User>, by?: AccessClient): void {
    for (const client of this.#parts.clients) {
      if (!users.has(client.login.user)) continue;
      if (client === by) client.closeAfterReplies();
      else client.close('its user was removed');
    }
  }
}

function contextOf({ isInTransaction }: AccessClient): DenialContext {
  return isInTransaction ? 'multi' : 'toplevel';
}

function hostOf({ address }: AccessClient): string {
  return address.slice(0, address.lastIndexOf(':'));
}
