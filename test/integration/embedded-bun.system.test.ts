/** `start()` in an application that runs on Bun. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryDir } from './processes.js';

const BUN = process.env.BUN ?? 'bun';
const HELPER = fileURLToPath(new URL('../../helper/embedded/start.mjs', import.meta.url));
const APPLICATION = `
  import { start } from ${JSON.stringify(HELPER)};
  try {
    await using cluster = await start({ nodes: 2 });
    const redis = new Bun.RedisClient(cluster.url);
    await redis.set('k', 'v', 'EX', 86400);
    const before = await redis.get('k');
    await cluster.advanceTime(86_400_000);
    console.log(before, await redis.get('k'));
    redis.close();
  } catch ({ message }) {
    console.log(message);
  }`;

/** Runs the application with a `PATH` on which Bun and an old release, both named `node`, come before `more`. */
async function runWithPath(t: ExecutionContext, ...more: readonly string[]): Promise<string> {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const [alias, old] = [join(dir, 'alias'), join(dir, 'old')];
  for (const folder of [alias, old]) mkdirSync(folder);
  symlinkSync(BUN, join(alias, 'node'));
  writeFileSync(join(old, 'node'), '#!/bin/sh\necho v24.14.0\n', { mode: 0o755 });
  const path = [alias, old, dir, ...more].join(delimiter);
  const { code, output, errorOutput } = await runProgram('env', [
    `PATH=${path}`,
    'DO_NOT_TRACK=1',
    'NO_COLOR=1',
    'FORCE_COLOR=0',
    BUN,
    '--no-install',
    '-e',
    APPLICATION,
  ]);
  t.is(code, 0, errorOutput);
  return output.trim();
}

test.serial('under Bun, the nodes run on the first suitable Node.js', async (t) => {
  t.is(await runWithPath(t, dirname(process.execPath)), 'v null');
});

test.serial('without a suitable Node.js, start() rejects and says so', async (t) => {
  t.regex(await runWithPath(t), /needs Node\.js 26 or later on PATH: \S+\/old\/node is v24\.14\.0$/);
});
