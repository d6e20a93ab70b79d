import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import type { LogFields } from '../../../../cluster/ports/log.js';
import type { Timer } from '../../../../cluster/ports/timers.js';
import { type AccessClient, AccessControl, type LoginResult } from '../../../../server/acl/access-control.js';
import { FAILURES_FREE, WAITING_MAX } from '../../../../server/acl/limits.js';
import type { Login } from '../../../../server/acl/login.js';
import { completeConfig, type GivenValues } from '../../../../server/config/config.js';
import { Settings } from '../../../../server/config/settings.js';
import type { Subscriptions } from '../../../../server/net/connection/subscriptions.js';
import { commands } from './fixtures.js';

/** A connection without a socket. */
class FakeClient implements AccessClient {
  readonly discardsReplies = false;
  isClosed = false;
  isInTransaction = false;
  subscriptions: Subscriptions | undefined;
  closing: string | undefined;

  constructor(
    readonly login: Login,
    readonly address: string,
  ) {}

  describe(): string {
    return `addr=${this.address}`;
  }

  close(reason: string): void {
    this.isClosed = true;
    this.closing = reason;
  }

  closeAfterReplies(): void {
    this.closing = 'after its replies';
  }
}

/** An `AccessControl` with a manually advanced clock. */
class World {
  readonly clients: FakeClient[] = [];
  readonly logged: LogFields[] = [];
  readonly settings: Settings;
  readonly access: AccessControl;
  #nowMs = 1_000;
  #timers: { readonly atMs: number; readonly run: () => void }[] = [];

  constructor(given: GivenValues = {}) {
    this.settings = new Settings(completeConfig(given));
    const note = (fields: LogFields): void => {
      this.logged.push(fields);
    };
    const after = (delayMs: number, run: () => void): Timer => {
      this.#timers.push({ atMs: this.#nowMs + delayMs, run });
      return { stop: () => undefined };
    };
    this.access = new AccessControl({
      settings: this.settings,
      commands,
      clients: this.clients,
      clock: { nowMs: () => this.#nowMs, monotonicUs: () => this.#nowMs * 1000 },
      timers: { after },
      log: { debug: note, info: note, warn: note, error: note },
    });
  }

  connect(host = '10.0.0.1'): FakeClient {
    const client = new FakeClient(this.access.createLogin(), `${host}:${5000 + this.clients.length}`);
    this.clients.push(client);
    return client;
  }

  /** Returns a live list of login results. A delayed login yields `later` first, then its final result. */
  logIn(client: FakeClient, name: string, password: string): (LoginResult | 'later')[] {
    const verdicts: (LoginResult | 'later')[] = [];
    const late = (verdict: LoginResult): void => {
      verdicts.push(verdict);
    };
    verdicts.unshift(this.access.logIn(client, name, Buffer.from(password), 'AUTH', late));
    return verdicts;
  }

  advance(ms: number): void {
    this.#nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.#nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.#nowMs);
    for (const { run } of due) run();
  }
}

test('a client needs authentication until it logs in, and again after a reset', (t) => {
  const world = new World({ requirepass: 'sesame' });
  const client = world.connect();
  const flags = (): boolean[] => [client.login.needsAuth, client.login.isUnrestricted, client.login.isAuthenticated];
  t.deepEqual(flags(), [true, false, false]);
  t.deepEqual(world.logIn(client, 'default', 'simsim'), ['wrong']);
  t.deepEqual(flags(), [true, false, false]);
  t.deepEqual(world.logIn(client, 'default', 'sesame'), ['welcome']);
  t.deepEqual(flags(), [false, true, true]);
  world.access.resetLogin(client.login);
  t.deepEqual(flags(), [true, false, false]);
});

test('changes to a user apply to existing connections', (t) => {
  const world = new World({ user: 'alice on nopass +@all ~* &*' });
  const [alice, other] = [world.connect(), world.connect()];
  world.logIn(alice, 'alice', '');
  t.true(alice.login.isUnrestricted);
  t.is(world.access.setUser('alice', ['-get'], other), undefined);
  t.false(alice.login.isUnrestricted);
  t.true(other.login.isUnrestricted);
  // Setting a password affects only new connections.
  world.settings.change([['requirepass', 'sesame']]);
  t.true(other.login.isUnrestricted);
  t.true(world.connect().login.needsAuth);
});

test("deleting a user closes its connections, the caller's only after the reply", (t) => {
  const world = new World({ user: 'alice on nopass +@all ~* &*' });
  const [one, two, other] = [world.connect(), world.connect(), world.connect()];
  for (const client of [one, two]) world.logIn(client, 'alice', '');
  t.is(world.access.deleteUsers(['alice', 'nobody'], one), 1);
  t.deepEqual([one.closing, two.closing, other.closing], ['after its replies', 'its user was removed', undefined]);
});

test('repeated failures delay even correct logins, but only from that address', (t) => {
  const world = new World({ requirepass: 'sesame' });
  const client = world.connect();
  for (let i = 0; i < FAILURES_FREE; i++) t.deepEqual(world.logIn(client, 'default', 'simsim'), ['wrong']);
  const verdicts = world.logIn(client, 'default', 'sesame');
  t.deepEqual([verdicts, client.login.needsAuth], [['later'], true]);
  t.deepEqual(world.logIn(world.connect('10.0.0.2'), 'default', 'sesame'), ['welcome']);
  world.advance(50);
  t.deepEqual([verdicts, client.login.needsAuth], [['later', 'welcome'], false]);
});

test('delayed logins beyond the per-address limit are rejected after the same delay, whatever the password', (t) => {
  const world = new World({ requirepass: 'sesame' });
  for (let i = 0; i < FAILURES_FREE; i++) world.logIn(world.connect(), 'default', 'simsim');
  const waiting = Array.from({ length: WAITING_MAX }, () => world.logIn(world.connect(), 'default', 'sesame'));
  const refused = world.logIn(world.connect(), 'default', 'sesame');
  t.deepEqual(refused, ['later']);
  world.advance(50);
  t.deepEqual(refused, ['later', 'too many']);
  t.true(waiting.every((verdicts) => verdicts.at(-1) === 'welcome'));
  t.is(world.logIn(world.connect(), 'default', 'sesame').length, 1);
  world.advance(50);
  t.is(world.access.denied.auth, FAILURES_FREE + 1);
});

test('a delayed login is dropped if the client disconnects', (t) => {
  const world = new World({ requirepass: 'sesame' });
  const client = world.connect();
  for (let i = 0; i < FAILURES_FREE; i++) world.logIn(client, 'default', 'simsim');
  world.logIn(client, 'default', 'sesame');
  client.close('it has gone');
  world.advance(50);
  t.true(client.login.needsAuth);
});

test('an ACL file that leaves the default user open logs a warning at startup and on reload', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-access-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const warnings = (content: string, given: GivenValues = {}): number => {
    writeFileSync(join(dir, 'users.acl'), content);
    const world = new World({ dir, aclfile: 'users.acl', ...given });
    const atStart = world.logged.length;
    t.is(world.access.reload(world.connect()), undefined);
    t.is(world.logged.length, 2 * atStart + 1, 'the same warnings again, plus the reload message');
    return atStart;
  };
  t.is(warnings(''), 1);
  t.is(warnings('user alice on nopass +@all'), 1);
  t.is(warnings('user default on nopass +ping'), 0);
  t.is(warnings('user default on nopass +ping', { requirepass: 'sesame' }), 1);
  t.is(warnings('user default on >sesame ~* &* +@all'), 0);
});

test('a failed login is logged with its address, and with the user name only if that user exists', (t) => {
  const world = new World({ requirepass: 'sesame' });
  world.logIn(world.connect('10.0.0.1'), 'default', 'simsim');
  world.logIn(world.connect('10.0.0.2'), 'sesame', 'sesame');
  const lines = world.logged.map(({ audit, who, from, what }) => [audit, who, from, what]);
  t.deepEqual(lines, [
    [true, 'default', '10.0.0.1:5000', 'login failed'],
    [true, 'unknown', '10.0.0.2:5001', 'login failed'],
  ]);
  t.false(JSON.stringify(world.logged).includes('sesame'));
});

test('protected mode rejects non-loopback clients while the default user has no password', (t) => {
  const world = new World();
  const isServed = (address: string): boolean => world.access.protectedModeError(address) === undefined;
  const local = ['127.0.0.1', '127.1.2.3', '::1', '::ffff:127.0.0.1'];
  t.true(local.every(isServed));
  t.deepEqual(['10.0.0.1', '128.0.0.1', '::2', '::ffff:10.0.0.1', 'fe80::1'].filter(isServed), []);
  world.settings.change([['requirepass', 'sesame']]);
  t.true(isServed('10.0.0.1'));
  world.settings.change([['requirepass', '']]);
  t.false(isServed('10.0.0.1'));
  world.settings.change([['protected-mode', 'no']]);
  t.true(isServed('10.0.0.1'));
});
