/** Records the replies of the reference servers, by running the tests that compare with them. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { RedisProcess } from '../../../test/commands/redis-process.js';
import { MODELS, RECORDINGS, SERVERS } from '../../../test/commands/reference.js';
import { HELP, orUsage } from '../../harness/processes/command-line.js';
import { infoField } from '../../harness/processes/send-command.js';
import { recordSavedFile } from './saved-file.js';

const USAGE = `Usage: npm run record -- [--only NAME] [--redis PATH] [--valkey PATH]
  --only NAME     one test file, such as 'table'; or 'saved' for the RDB files in test/commands/saved
  --redis PATH    a redis-server 8.8 (REDIS_8_SERVER, or else installed with micromamba)
  --valkey PATH   a valkey-server 9.1. Without it, the recordings of Valkey are kept`;
const TESTS = 'dist/test';
const USES_REFERENCE = /\bReference\.open\(|\bcompareRandom\(/;

function readOptions(): { only?: string; redis?: string; valkey?: string } | string {
  if (process.argv.includes(HELP)) return HELP;
  try {
    return parseArgs({ options: { redis: { type: 'string' }, valkey: { type: 'string' }, only: { type: 'string' } } })
      .values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

async function recordSavedFiles(): Promise<void> {
  for (const model of MODELS) {
    const program = process.env[SERVERS[model].variable];
    if (program === undefined) continue;
    const server = await RedisProcess.start([], program);
    try {
      await recordSavedFile(model, server.port, await infoField(server.port, 'server', `${model}_version`));
    } finally {
      await server.stop();
    }
  }
}

function recordTests(only: string | undefined): void {
  const nameOf = (file: string): string => basename(file).split('.')[0];
  const files = readdirSync(TESTS, { recursive: true, encoding: 'utf8' })
    .map((file) => join(TESTS, file))
    .filter((file) => file.endsWith('.test.js') && (only === undefined || nameOf(file) === only))
    .filter((file) => USES_REFERENCE.test(readFileSync(file, 'utf8')));
  if (files.length === 0) {
    orUsage(`--only: no test named '${only}' has a recording`, USAGE);
    return;
  }
  for (const model of MODELS.filter((each) => SERVERS[each].variable in process.env))
    for (const file of files) rmSync(`${RECORDINGS}${nameOf(file)}.${model}.json.br`, { force: true });
  const env = { ...process.env, RECORD_REPLIES: 'yes', TEST_MODE: undefined, TEST_SEED: undefined };
  process.exitCode =
    spawnSync(process.execPath, ['node_modules/ava/entrypoints/cli.js', ...files], { env, stdio: 'inherit' }).status ??
    1;
}

const options = orUsage(readOptions(), USAGE);
if (options !== undefined) {
  for (const model of MODELS) if (options[model] !== undefined) process.env[SERVERS[model].variable] = options[model];
  if (options.only === 'saved') await recordSavedFiles();
  else recordTests(options.only);
}
