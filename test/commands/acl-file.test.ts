/** Compares `ACL LOAD` and `ACL SAVE` with redis-server on the same file contents. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { allowedDifferences } from './allowed-differences.js';
import { Comparison } from './comparison.js';
import { RawConnection } from './raw-connection.js';
import { Reference } from './reference.js';
import { requestOf, wordsOf } from './request.js';

const HASH = '2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae';
const DEFAULT = 'user default on nopass ~* &* +@all';

const dir = mkdtempSync(join(tmpdir(), 'cartwheel-acl-'));
const path = join(dir, 'users.acl');
writeFileSync(path, `${DEFAULT}\n`);
const redis = await Reference.open('acl-file', ['--aclfile', path]);
const live = await LiveServer.start({ aclfile: path, loginDelayMaxMs: 0 });

const TEMPORARY_PATH = {
  reason: 'errors name the file, whose directory differs between runs',
  when: /^ACL LOAD/,
  normalize: (reply: string) => reply.replaceAll(/\/\S*users\.acl/g, 'users.acl'),
};
const model = { reference: redis, allowed: [...allowedDifferences, TEMPORARY_PATH] };

test.after.always(async () => {
  await live.stop();
  await redis.close();
  rmSync(dir, { recursive: true, force: true });
});

/** Sends one command on a new connection and returns the raw reply. */
async function replyTo(port: number, line: string): Promise<string> {
  const connection = await RawConnection.open(port);
  const { bytes } = await connection.exchange(requestOf(wordsOf(line)));
  connection.close();
  return bytes;
}

const CONTENTS: readonly string[] = [
  `${DEFAULT}\nuser u on nopass +get ~a*\nuser v on #${HASH} +@all -@dangerous (~b +set) &c\n`,
  'user u on nopass +get ~a*',
  '',
  '\n\n   \n\t\nuser u on\r\n',
  'user default off +@all\nuser u on nopass +@all ~* &*',
  'user default on >foo +@all',
  '# a comment',
  '  #user v on\nuser u on',
  '# a comment\nuser u on # not a comment',
  'users u on',
  'user',
  'user ',
  'user  u on',
  'user u on  nopass   +get',
  'user u\ton',
  'user u on\nuser u off',
  'user u on\nuser v on\nuser u nope\nuser v nope',
  'user u nope\nuser v alsonope badly',
  'user u +nope +alsonope ~* ~a +get|',
  'user u ~* ~a\nuser v +nope',
  'user u (+get ~a\nuser v on',
  'user u (+nope) on',
  'user u >one <two',
  'user u #abc',
  'user "u" on',
  'user u "on"',
  'USER u on',
  'user \xff on ~\xff',
];

for (const [index, content] of CONTENTS.entries()) {
  test.serial(`an ACL file is read as Redis reads it: ${JSON.stringify(content)}`, async (t) => {
    writeFileSync(path, `${DEFAULT}\n`);
    const comparison = new Comparison(model, live.port);
    t.deepEqual(
      await comparison.differences(['ACL SETUSER w on nopass +@all', 'ACL LOAD'], 2),
      [],
      'both servers start with the same users',
    );
    t.is(await replyTo(live.port, 'ACL WHOAMI'), '$7\r\ndefault\r\n');
    writeFileSync(path, content, 'latin1');
    const steps = ['AUTH default foo', 'ACL LOAD', 'ACL LIST', 'ACL SETUSER default on nopass +@all ~* &*'];
    t.deepEqual(await comparison.differences(steps, index % 2 === 0 ? 2 : 3), []);
  });
}

test.serial('ACL LOAD reports a missing file as Redis does', async (t) => {
  rmSync(path, { force: true });
  t.deepEqual(await new Comparison(model, live.port).differences(['ACL LOAD', 'ACL LIST'], 2), []);
});

test.serial('ACL SAVE writes what Redis writes, and ACL LOAD reads it again', async (t) => {
  writeFileSync(
    path,
    `${DEFAULT}\nuser u on #${HASH} ~a* %R~b* resetchannels &c -@all +@string (~x resetchannels -@all +get)\n`,
  );
  const comparison = new Comparison(model, live.port);
  const saved = async (port: number): Promise<string> => {
    rmSync(path, { force: true });
    t.is(await replyTo(port, 'ACL SAVE'), '+OK\r\n');
    return readFileSync(path, 'latin1');
  };
  t.deepEqual(await comparison.differences(['ACL LOAD', 'ACL LIST'], 2), []);
  const theirs = await redis.observe('ACL SAVE', saved);
  t.is(await saved(live.port), theirs);
  t.deepEqual(await comparison.differences(['ACL SETUSER v on', 'ACL LOAD', 'ACL LIST'], 2), []);
});

test.serial('ACL LOAD disconnects only the clients of users that it removes', async (t) => {
  writeFileSync(path, `${DEFAULT}\nuser u on nopass +@all\n`);
  const comparison = new Comparison(model, live.port);
  t.deepEqual(
    await comparison.differences(
      ['ACL LOAD', 'AUTH u x', 'ACL LOAD', 'ACL SETUSER v on nopass +@all', 'AUTH v x', { last: 'ACL LOAD' }],
      2,
    ),
    [],
  );
  t.deepEqual(await comparison.differences(['ACL LOAD', 'ACL WHOAMI'], 2), []);
});
