import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { UserStore } from '../../../../server/acl/user-store.js';
import { completeConfig, type GivenValues } from '../../../../server/config/config.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { Settings } from '../../../../server/config/settings.js';
import { fakeFiles } from '../config/fake-files.js';
import { commands } from './fixtures.js';

function storeOf(given: GivenValues): UserStore {
  return new UserStore(new Settings(completeConfig(given)), commands);
}

/** Creates a user store from the text of a config file. */
function storeOfFile(content: string, argv: readonly string[] = []): UserStore {
  const config = loadConfig({ argv: ['f', ...argv], environment: {}, files: fakeFiles({ f: content }) });
  return new UserStore(new Settings(config), commands);
}

function errorOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  return 'none';
}

test('by default there is one unrestricted user without a password', (t) => {
  t.deepEqual(
    storeOf({})
      .all()
      .map((user) => `${user.name} ${user.describe()}`),
    ['default on nopass sanitize-payload ~* &* +@all'],
  );
});

test('user directives are parsed as in redis.conf, including spaces, quotes and semicolons', (t) => {
  const store = storeOfFile('user alice on >a;b ~cart:* (+get ~x)\nuser default off\nuser bob on ">with space" +get\n');
  t.deepEqual(
    store.all().map(({ name }) => name),
    ['alice', 'bob', 'default'],
  );
  t.is(store.find('alice')?.selectors.length, 1);
  t.is(store.find('default')?.isEnabled, false);
  t.deepEqual(store.find('bob')?.passwords, storeOfFile('user x ">with space"').find('x')?.passwords);
  t.not(store.find('bob')?.passwords[0], store.find('alice')?.passwords[0]);
});

test('errors in user directives do not reveal passwords', (t) => {
  t.is(
    errorOf(() => storeOf({ user: 'alice on +nope' })),
    "Error in user declaration 'alice': '+nope': Unknown command or category name in ACL",
  );
  t.is(
    errorOf(() => storeOf({ user: 'alice <secret' })),
    "Error in user declaration 'alice': '<': The password you are trying to remove from the user does not exist",
  );
  t.regex(
    errorOf(() => storeOf({ user: 'a on\na off' })),
    /Duplicate user found/,
  );
  t.regex(
    errorOf(() => storeOf({ user: 'a on', aclfile: 'f' })),
    /both/,
  );
  const twoWords = errorOf(() => storeOfFile('requirepass open sesame'));
  t.regex(twoWords, /takes one value/);
  t.notRegex(twoWords, /sesame/);
});

test("requirepass sets the default user's password, at startup and at runtime", (t) => {
  const settings = new Settings(completeConfig({ requirepass: 'one' }));
  const store = new UserStore(settings, commands);
  const [first] = store.default.passwords;
  t.regex(first ?? '', /^[0-9a-f]{64}$/);
  settings.change([['timeout', '1']]);
  t.deepEqual(store.default.passwords, [first]);
  settings.change([['requirepass', 'two']]);
  t.is(store.default.passwords.length, 1);
  t.not(store.default.passwords[0], first);
  settings.change([['requirepass', '']]);
  t.true(store.default.isOpen);
});

test('the ACL file is loaded at startup and saved in full with mode 0600', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-users-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const aclfile = join(dir, 'users.acl');
  t.regex(
    errorOf(() => storeOf({ aclfile })),
    /^Error loading ACLs, opening file '.*': No such file or directory$/,
  );
  writeFileSync(aclfile, 'user u on >p +get\n');
  const store = storeOf({ aclfile });
  t.deepEqual(
    store.all().map(({ name }) => name),
    ['default', 'u'],
  );
  t.is(store.set('v', ['on']), undefined);
  store.save();
  t.is(statSync(aclfile).mode & 0o777, 0o600);
  t.is(readFileSync(aclfile, 'latin1').split('\n').length, 4);
  t.deepEqual(
    storeOf({ aclfile })
      .all()
      .map((user) => user.describe()),
    store.all().map((user) => user.describe()),
  );
});

/** Loads the given ACL file, adds a user and saves. Prints the error code if saving fails. */
const SAVE_SCRIPT = `
const { UserStore } = await import('${new URL('../../../../server/acl/user-store.js', import.meta.url)}');
const { completeConfig } = await import('${new URL('../../../../server/config/config.js', import.meta.url)}');
const { Settings } = await import('${new URL('../../../../server/config/settings.js', import.meta.url)}');
const { commands } = await import('${new URL('./fixtures.js', import.meta.url)}');
const users = new UserStore(new Settings(completeConfig({ aclfile: process.argv[1] })), commands);
users.set('one-more', ['on']);
try { users.save(); } catch (error) { console.log(error.code); }`;

test('a partial write leaves the old ACL file intact', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-users-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const aclfile = join(dir, 'users.acl');
  // A truncated file would still parse, and losing its last line would leave the default user unprotected.
  const others = Array.from({ length: 100 }, (_, id) => `user app${id} on nopass +@all\n`);
  const content = [...others, 'user default off\n'].join('');
  writeFileSync(aclfile, content);
  // With `ulimit -f 4`, the write that crosses 4 blocks is short and the next write fails.
  const shell = [
    '-c',
    'ulimit -f 4; exec "$0" --input-type=module -e "$1" "$2"',
    process.execPath,
    SAVE_SCRIPT,
    aclfile,
  ];
  t.is(spawnSync('sh', shell, { encoding: 'utf8' }).stdout, 'EFBIG\n');
  t.is(readFileSync(aclfile, 'latin1'), content);
  t.deepEqual(readdirSync(dir), ['users.acl']);
});

test('a default user configured only by requirepass gets no user directive', (t) => {
  const store = storeOf({ requirepass: 'old' });
  t.deepEqual(store.declarations(), []);
  t.is(store.set('default', ['-flushall']), undefined);
  t.regex(store.declarations()[0] ?? '', /^default on sanitize-payload #\w+ ~\* &\* \+@all -flushall$/);
  t.deepEqual(storeOf({}).declarations(), ['default on nopass sanitize-payload ~* &* +@all']);
});
