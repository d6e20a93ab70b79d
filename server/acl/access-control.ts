import type { Failure } from '../../cluster/failure.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { Clock } from '../../cluster/ports/clock.js';
import { audit, type Log } from '../../cluster/ports/log.js';
import type { Timers } from '../../cluster/ports/timers.js';
import type { TopicKind } from '../../cluster/services/pubsub/topics.js';
import { TOPIC_KINDS } from '../../cluster/services/pubsub/topics.js';
import { RateLimitedLog } from '../../cluster/wire/rate-limited-log.js';
import type { Config } from '../config/config.js';
import type { Settings } from '../config/settings.js';
import type { Command, CommandTable } from '../protocol/catalog/command-table.js';
import { AccessLog, type DenialContext, type DenialReason } from './access-log.js';
import { WAITING_MAX } from './limits.js';
import { Login } from './login.js';
import { LoginDelay } from './login-delay.js';
import { verifyPassword } from './password.js';
import { type Denial, denialOf } from './permission.js';
import { isLoopback, PROTECTED } from './protected-mode.js';
import type { User } from './user.js';
import { UserStore } from './user-store.js';

/** The parts of a client connection that access control needs. */
export interface AccessClient {
  readonly login: Login;
  /** `host:port`. */
  readonly address: string;
  readonly isClosed: boolean;
  /** Whether its socket has closed, although its received requests may still be running. */
  readonly discardsReplies: boolean;
  /** Whether the client is inside `MULTI`. */
  readonly isInTransaction: boolean;
  readonly subscriptions: { names(kind: TopicKind): Iterable<string> } | undefined;
  /** Returns the client's `CLIENT LIST` line. */
  describe(nowUs: number): string;
  close(reason: string): void;
  closeAfterReplies(): void;
}

/** `too many`: the password was not checked, because too many logins from that address were already waiting. */
export type LoginResult = 'welcome' | 'wrong' | 'too many';

export interface AccessDeps {
  readonly settings: Settings;
  readonly commands: CommandTable;
  readonly clients: Iterable<AccessClient>;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly log: Log;
}

/** The user definitions that are replicated to all nodes. */
type ReplicatedUsers = Pick<ClusterNode, 'configuredUsers'>;

/** Authenticates clients, checks ACL permissions and records denials. */
export class AccessControl {
  readonly users: UserStore;
  readonly log: AccessLog;
  /** Denial counts by reason, for `INFO stats`. */
  readonly denied: Record<DenialReason, number> = { auth: 0, command: 0, key: 0, channel: 0 };
  readonly #deps: AccessDeps;
  readonly #quietLog: RateLimitedLog;
  readonly #delay: LoginDelay;
  /** Number of delayed logins per host. */
  readonly #waiting = new Map<string, number>();
  /** Undefined if this node's users are not replicated. */
  #replicated: ReplicatedUsers | undefined;

  /** Throws `ConfigError` if the users in the configuration or the ACL file cannot be loaded. */
  constructor(deps: AccessDeps) {
    const { settings, clock } = deps;
    this.#deps = deps;
    this.users = new UserStore(settings, deps.commands);
    this.log = new AccessLog(clock, () => settings.config.acllogMaxLen);
    this.#quietLog = new RateLimitedLog(clock, deps.log);
    this.#delay = new LoginDelay(clock, () => settings.config.loginDelayMaxMs);
    this.users.onChange(() => this.#refreshAll());
    this.#warnIfNoPassword();
  }

  /**
   * Starts replicating users across the cluster. A user that was never changed at runtime keeps its configured
   * definition.
   */
  enableReplication(replicated: ReplicatedUsers): void {
    this.#replicated = replicated;
    replicated.configuredUsers.read(
      this.users.serializeAll(),
      (a, b) => this.users.areEquivalent(a, b),
      () => this.users.peek(),
    );
    replicated.configuredUsers.onUpdate(() => {
      // A node that started without its peers may have let clients in with a password that was already retired.
      const missed = this.#applyReplicated().filter((name) => replicated.configuredUsers.predatesStart(name));
      for (const client of this.#deps.clients)
        if (missed.includes(client.login.user.name)) client.close('its user had an outdated definition');
    });
    this.#applyReplicated();
  }

  /**
   * Replicates the current state of the named users. With `replacesAll`, all other users are removed. Resolves once
   * every reachable node has persisted the change. Returns undefined if users are not replicated.
   */
  replicate(names: Iterable<string>, replacesAll = false): Promise<Failure | undefined> | undefined {
    const replicated = this.#replicated;
    if (replicated === undefined) return undefined;
    const replication = replicated.configuredUsers.change(
      new Map([...names].map((name) => [name, this.users.serialize(name)])),
      replacesAll,
    );
    return replication.then((failure) => {
      // No node accepted the change, so revert it locally.
      if (failure?.code === 'Refused') this.#applyReplicated();
      return failure;
    });
  }

  /** Records that this node's configuration or ACL file now matches the current users. */
  markPersisted(): void {
    this.#replicated?.configuredUsers.written(this.users.serializeAll());
  }

  /** Creates the login state of a new connection. */
  createLogin(): Login {
    const login = new Login(this.users.default);
    this.resetLogin(login);
    return login;
  }

  /** Grants full access to an internal client, regardless of the ACL. */
  trust(login: Login): void {
    login.user = this.users.unrestricted();
    login.isAuthenticated = true;
    this.#refresh(login);
  }

  /** Resets a login to its initial state: the default user, authenticated only if that user needs no password. */
  resetLogin(login: Login): void {
    login.user = this.users.default;
    login.isAuthenticated = login.user.isOpen;
    this.#refresh(login);
  }

  /** Returns the error to send if protected mode rejects connections from this address, otherwise undefined. */
  protectedModeError(remoteAddress: string | undefined): string | undefined {
    if (!this.#config.protectedMode || !this.users.default.needsNoPassword) return undefined;
    return isLoopback(remoteAddress) ? undefined : PROTECTED;
  }

  /**
   * Checks a password. After repeated failures from the client's address, returns 'later' and passes the result to
   * `onDelayed` after a delay; the caller must hold the connection's further requests until then. `command` is the name
   * of the login command as the client sent it.
   */
  logIn(
    client: AccessClient,
    name: string,
    password: Buffer,
    command: string,
    onDelayed: (result: LoginResult) => void,
  ): LoginResult | 'later' {
    const host = hostOf(client);
    const delayMs = this.#delay.delayMsOf(host);
    if (delayMs === 0) return this.#authenticate(client, host, name, password, command);
    const waiting = this.#waiting.get(host) ?? 0;
    const isChecked = waiting < WAITING_MAX;
    if (isChecked) this.#waiting.set(host, waiting + 1);
    this.#deps.timers.after(delayMs, () => {
      if (isChecked) this.#endWaiting(host);
      // Each further login of its pipeline would be delayed too, and keep others at its address out.
      if (client.discardsReplies) client.close('it left while its login was delayed');
      if (isChecked && !client.isClosed) onDelayed(this.#authenticate(client, host, name, password, command));
      else onDelayed(this.#rejectUnchecked(client, name, command));
    });
    return 'later';
  }

  /**
   * Checks a request against the user's permissions. Records and returns the denial, or returns undefined if the
   * request is allowed. The arity must already have been checked.
   */
  denial(
    client: AccessClient,
    user: User,
    command: Command,
    args: readonly Buffer[],
    context: DenialContext = contextOf(client),
  ): Denial | undefined {
    const denial = denialOf(user, command, args);
    if (denial === undefined) return undefined;
    const object = denial.kind !== 'command' ? (args[denial.position]?.toString('latin1') ?? '') : command.fullName;
    this.#recordDenial(client, denial.kind, object, user.name, context);
    return denial;
  }

  /** Records a denial of keys that are not among a request's arguments. */
  recordKeyDenial(client: AccessClient, user: User, keys: string): void {
    this.#recordDenial(client, 'key', keys, user.name, contextOf(client));
  }

  /** Creates or updates a user. On failure, returns Redis's error text without the `ERR` prefix. */
  setUser(name: string, rules: readonly string[], caller: AccessClient): string | undefined {
    const refusal = this.users.set(name, rules);
    if (refusal === undefined) {
      this.#audit(caller, 'user set', name);
      this.#closeDeniedSubscribers(name, caller);
    }
    return refusal;
  }

  /**
   * Removes users and closes their connections, though `caller` still receives its reply. Returns the number of users
   * removed.
   */
  deleteUsers(names: readonly string[], caller: AccessClient): number {
    const removed = this.users.delete(names);
    for (const { name } of removed) this.#audit(caller, 'user removed', name);
    this.#closeAll(removed, caller);
    return removed.size;
  }

  /**
   * Reads the ACL file again, and closes the connections of users that it no longer defines. Returns
   * the error if that fails, and otherwise the result of `replicate`. A reload on SIGHUP has no `caller`.
   */
  reload(caller?: AccessClient): string | Promise<Failure | undefined> | undefined {
    const outcome = this.users.load();
    if (typeof outcome === 'string') return outcome;
    this.#audit(caller, 'users loaded');
    this.#warnIfNoPassword();
    for (const name of outcome.changed) this.#closeDeniedSubscribers(name, caller);
    this.#closeAll(outcome.removed, caller);
    const names = this.users.all().map(({ name }) => name);
    const replication = this.replicate(names, true);
    this.markPersisted();
    return replication;
  }

  resetCounts(): void {
    Object.assign(this.denied, { auth: 0, command: 0, key: 0, channel: 0 });
  }

  get #config(): Config {
    return this.#deps.settings.config;
  }

  #authenticate(client: AccessClient, host: string, name: string, password: Buffer, command: string): LoginResult {
    const user = this.users.find(name);
    // Hash the password even for unknown users, so that timing does not reveal which users exist.
    const isMatch = verifyPassword(password, user?.passwords ?? []);
    if (user?.isEnabled !== true || !(isMatch || user.needsNoPassword)) {
      this.#delay.recordFailure(host);
      this.#recordLoginFailure(client, name, command);
      return 'wrong';
    }
    client.login.user = user;
    client.login.isAuthenticated = true;
    this.#refresh(client.login);
    return 'welcome';
  }

  #rejectUnchecked(client: AccessClient, name: string, command: string): LoginResult {
    this.#recordLoginFailure(client, name, command);
    return 'too many';
  }

  #recordLoginFailure(client: AccessClient, name: string, command: string): void {
    this.#recordDenial(client, 'auth', command, name, contextOf(client));
    // Don't log an unknown user name: it may be a password typed in the wrong field.
    const knownName = this.users.find(name) === undefined ? undefined : name;
    this.#quietLog.warn(hostOf(client), audit(knownName, client.address, 'login failed'), 'a login has failed');
  }

  #recordDenial(
    client: AccessClient,
    reason: DenialReason,
    object: string,
    user: string,
    context: DenialContext,
  ): void {
    this.denied[reason]++;
    this.log.add({ reason, context, object, user, client: client.describe(this.#deps.clock.monotonicUs()) });
  }

  /** Writes an audit log entry for a change to the users. */
  #audit(caller: AccessClient | undefined, event: string, user?: string): void {
    this.#deps.log.info(
      { ...audit(caller?.login.user.name, caller?.address ?? 'SIGHUP', event), user },
      'the users of this node have changed',
    );
  }

  /** Applies the replicated user definitions to this node. Returns the names of the changed users. */
  #applyReplicated(): readonly string[] {
    if (this.#replicated === undefined) return [];
    const { removed, changed } = this.users.replaceAll(this.#replicated.configuredUsers.effective());
    const names = [...changed, ...[...removed].map(({ name }) => name)];
    if (names.length > 0) {
      const fields = { ...audit(undefined, 'another node', 'users changed'), users: names.join(', ') };
      this.#deps.log.info(fields, 'the users of this node have changed');
    }
    for (const name of changed) this.#closeDeniedSubscribers(name);
    this.#closeAll(removed);
    return changed;
  }

  /**
   * As in Redis, if the ACL file does not define the user `default`, that user needs no password, regardless of
   * `requirepass`.
   */
  #warnIfNoPassword(): void {
    const { requirepass, aclfile } = this.#config;
    const { isOpen, isUnrestricted } = this.users.default;
    if (aclfile === '' || !isOpen || (requirepass === '' && !isUnrestricted)) return;
    const reason = 'the ACL file does not give the user default a password';
    const effect = isUnrestricted ? 'any client that connects has full access' : "'requirepass' has no effect";
    this.#deps.log.warn({ aclfile }, `${effect}: ${reason}`);
  }

  #endWaiting(host: string): void {
    const waiting = this.#waiting.get(host) ?? 0;
    if (waiting > 1) this.#waiting.set(host, waiting - 1);
    else this.#waiting.delete(host);
  }

  #refreshAll(): void {
    for (const { login } of this.#deps.clients) this.#refresh(login);
  }

  #refresh(login: Login): void {
    login.needsAuth = !login.isAuthenticated && !this.users.default.isOpen;
    login.isUnrestricted = !login.needsAuth && login.user.isUnrestricted;
  }

  /** Disconnects clients subscribed to channels that their user may no longer access, as Redis does. */
  #closeDeniedSubscribers(name: string, caller?: AccessClient): void {
    for (const client of this.#deps.clients) {
      const { subscriptions, login } = client;
      if (subscriptions === undefined || login.user.name !== name) continue;
      const mayStay = TOPIC_KINDS.every((kind) =>
        [...subscriptions.names(kind)].every((topic) => login.user.mayUseChannel(topic, kind === 'pattern')),
      );
      if (mayStay) continue;
      if (client === caller) client.closeAfterReplies();
      else client.close('its user may not use its channels any more');
    }
  }

  #closeAll(users: ReadonlySet<User>, caller?: AccessClient): void {
    for (const client of this.#deps.clients) {
      if (!users.has(client.login.user)) continue;
      if (client === caller) client.closeAfterReplies();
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
