/**
 * The data directories of 0.3.0 to 1.1.0 (disk formats 8 to 11) open without loss. `released/README.md` describes them.
 */
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { Redis } from 'ioredis';
import { siblings } from '../../server/client/ioredis.js';
import { archivePath, startReleased, threeNodes } from './released-cluster.js';

const FORMATS = [
  { format: 8, basePort: 8600, replyCount: 25 },
  { format: 9, basePort: 8620, replyCount: 21 },
  { format: 10, basePort: 8600, replyCount: 25 },
  { format: 11, basePort: 8600, replyCount: 32 },
  { format: 11, release: '1.2.0', basePort: 8600, replyCount: 32 },
];
const KEYSPACES = ['--keyspace', 'cart: reconcile=siblings', '--keyspace', 'bank: strict=yes'];

type Command = readonly [name: string, ...args: (string | number)[]];

for (const { format, basePort, replyCount, release } of FORMATS) {
  // Serial, because several archives have the same ports.
  test.serial(
    `a cluster of ${release ? `release ${release}` : `disk format ${format}`} serves its data, function library and user through every node`,
    async (t) => {
      const fixture = {
        archive: release ? `release-${release}.tgz` : `format-${format}.tgz`,
        secret: 'release-fixture-secret',
        nodes: threeNodes(basePort),
      };
      const recorded = recordedReplies(fixture.archive);
      t.is(recorded.length, replyCount);
      for (const { port } of await startReleased(t, fixture, KEYSPACES)) {
        const client = new Redis(port, '127.0.0.1', { protocol: 2 });
        t.teardown(() => client.disconnect());
        for (const [command, expected] of recorded) {
          t.deepEqual(await replyTo(client, command), expected, `${command.join(' ')} through port ${port}`);
        }

        const functions = [['name', 'twice', 'description', null, 'flags', []]];
        const library = ['library_name', 'fixture', 'engine', 'LUA', 'functions', functions];
        t.deepEqual(await client.call('FUNCTION', 'LIST'), [library]);

        t.deepEqual(await client.call('ACL', 'USERS'), ['default', 'reader']);
        await t.throwsAsync(client.auth('reader', 'wrong'), { message: /^WRONGPASS/ });
        t.is(await client.auth('reader', 'reader-password'), 'OK');
        t.is(await client.get('str:1'), 'value-1');
        await t.throwsAsync(client.get('count'), { message: /^NOPERM/ });
        await t.throwsAsync(client.set('str:1', 'changed'), { message: /^NOPERM/ });
      }
    },
  );
}

function recordedReplies(archive: string): readonly (readonly [Command, unknown])[] {
  const text = execFileSync('tar', ['xzOf', archivePath(archive), 'replies.json'], { encoding: 'utf8' });
  // Release 0.3.0 did not list a user's default payload flag.
  return JSON.parse(text.replace(/"flags",\s*\[\s*"on"(?=\s*\])/, '$&,"sanitize-payload"'));
}

/** The reply in the form of `replies.json`, which records a cart as its sorted siblings. */
async function replyTo(client: Redis, [name, ...args]: Command): Promise<unknown> {
  if (name !== 'get' || !String(args[0]).startsWith('cart:')) return client.call(name, ...args);
  return (await siblings(client).read(String(args[0]))).values.sort();
}
