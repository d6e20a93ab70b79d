/** Compares the `DEBUG` subcommands that client libraries' test suites use, with `DEBUG` enabled on both servers. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RawConnection } from './raw-connection.js';
import { Reference } from './reference.js';
import { requestOf, wordsOf } from './request.js';

const redis = await Reference.open('debug', ['--enable-debug-command', 'yes']);
const live = await LiveServer.start({ enableDebugCommand: 'yes' });

test.after.always(async () => {
  await live.stop();
  await redis.close();
});

/** Incompressible, because Redis would otherwise report the compressed length. */
const LONG = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789';
const TYPES = 'string integer double bignum null array set map attrib push verbatim true false nosuch STRING'.split(
  ' ',
);
const LINES: readonly string[] = [
  'DEBUG',
  'DEBUG nosuch',
  'DEBUG JMAP',
  'DEBUG SLEEP',
  'DEBUG SLEEP 0',
  'DEBUG SLEEP abc',
  'DEBUG ERROR',
  'DEBUG ERROR "ERR some text"',
  'DEBUG ERROR x',
  'DEBUG LOG text',
  'DEBUG SET-ACTIVE-EXPIRE',
  'DEBUG SET-ACTIVE-EXPIRE 0',
  'DEBUG SET-ACTIVE-EXPIRE 1',
  'DEBUG PAUSE-CRON 0',
  'DEBUG QUICKLIST-PACKED-THRESHOLD 100',
  'DEBUG CHANGE-REPL-ID',
  'DEBUG RELOAD nosuch',
  'DEBUG PROTOCOL',
  ...TYPES.map((type) => `DEBUG PROTOCOL ${type}`),
  'DEBUG OBJECT',
  'DEBUG OBJECT nosuch',
  ...['1', '-1', '9999', '10000', '12345678901', 'abc', '""', LONG].flatMap((value) => [
    `SET k ${value}`,
    'DEBUG OBJECT k',
  ]),
  'DEBUG RELOAD',
  'GET k',
];

for (const resp of [2, 3]) {
  test.serial(`DEBUG: replies match Redis (RESP${resp})`, async (t) => {
    const play = async (port: number): Promise<string[]> => {
      const connection = await RawConnection.open(port);
      const replies: string[] = [];
      for (const line of [`HELLO ${resp}`, ...LINES])
        replies.push(`${line}: ${withoutAddressAndLru((await connection.exchange(requestOf(wordsOf(line)))).bytes)}`);
      connection.close();
      return replies.slice(1);
    };
    t.deepEqual(await play(live.port), await redis.observe([resp, LINES], play));
  });
}

function withoutAddressAndLru(reply: string): string {
  return reply.replace(/ at:0x[0-9a-f]+/, '').replace(/ lru:\d+ lru_seconds_idle:\d+/, '');
}
