/** `cartwheel backup -` and `cartwheel restore -`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { shell } from './cartwheel-shell.js';
import { TestCluster } from './processes.js';

const KEYS = 200;
/** Together far more than a pipe holds. */
const VALUE = 'v'.repeat(20_000);

const cluster = await TestCluster.start({ nodeCount: 1 });
test.after.always(() => cluster.close());
const [port = 0] = cluster.ports;
const run = (script: string) => shell(cluster.dir, script);

test.beforeEach(() => sendCommand(port, 'MSET', ...Array.from({ length: KEYS }, (_, at) => [`k${at}`, VALUE]).flat()));

test.serial('a backup passes through pipes, and its messages go to standard error', async (t) => {
  const saved = await run(`cartwheel backup - -p ${port} | gzip > piped.gz`);
  t.like(saved, { code: 0, errorOutput: `the file loads in Redis 7.4 or later\nkeys written: ${KEYS}\n` });
  await sendCommand(port, 'FLUSHALL');
  t.like(await run(`gunzip < piped.gz | cartwheel restore - -p ${port}`), {
    code: 0,
    output: `keys written: ${KEYS}\n`,
  });
  t.is(await sendCommand(port, 'GET', 'k7'), VALUE);
});

test.serial('restore reads a pipe by its path', async (t) => {
  t.like(await run(`cartwheel backup named -p ${port}`), { code: 0 });
  for (const command of [
    'cartwheel restore <(cat named)',
    'cat named | cartwheel restore /dev/stdin',
    'mkfifo fifo; cat named > fifo & cartwheel restore fifo',
  ]) {
    await sendCommand(port, 'FLUSHALL');
    t.like(await run(`${command} -p ${port}`), { code: 0, output: `keys written: ${KEYS}\n` }, command);
  }
});

test.serial('a backup fails if its output is closed or full', async (t) => {
  for (const [rest, reason] of [
    ['| head -c 9', 'EPIPE'],
    ['> /dev/full', 'ENOSPC'],
  ]) {
    const { code, errorOutput } = await run(`cartwheel backup - -p ${port} ${rest}`);
    t.is(code, 1);
    t.regex(errorOutput, new RegExp(`^cartwheel backup: cannot write to standard output: .*${reason}.*\n$`));
  }
});

test.serial('a truncated or damaged backup on standard input writes no key', async (t) => {
  t.like(await run(`cartwheel backup - -p ${port} > whole`), { code: 0 });
  t.like(await run('cartwheel restore - --check < whole'), { code: 0 });
  const whole = readFileSync(join(cluster.dir, 'whole'));
  await sendCommand(port, 'FLUSHALL');
  for (const bytes of [Buffer.alloc(0), whole.subarray(0, -1), Buffer.from(whole).fill('w', 1000, 1001)]) {
    writeFileSync(join(cluster.dir, 'bad'), bytes);
    const { code, errorOutput } = await run(`cat bad | cartwheel restore - -p ${port}`);
    t.is(code, 1);
    t.regex(errorOutput, /standard input: byte \d+: .*Nothing was written/);
    t.is(await sendCommand(port, 'DBSIZE'), 0);
  }
});

test.serial('a backup waits for its reader, and gets no checksum if the database is flushed meanwhile', async (t) => {
  const flush = `send ${port} FLUSHALL`;
  const { code, errorOutput } = await run(`cartwheel backup - -p ${port} | { head -c 9; ${flush}; cat; } > flushed`);
  t.is(code, 1);
  t.regex(errorOutput, /were flushed during this run/);
  t.regex((await run('cartwheel restore - --check < flushed')).errorOutput, /the file is truncated/);
});
