/** `node scripts/setup/run.mjs PATH ARGUMENTS…`: installs and builds as needed, then runs scripts/PATH.ts. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureInstalled } from './packages.mjs';
import { ROOT, runScript, SetupError } from './project.mjs';
import { build } from './setup.mjs';
import { ensureApplicationTools, ensureRedis8, ensureRedisTools, ensureReferenceSystems } from './test-tools.mjs';

/** Scripts that need redis-server, redis-cli or redis-benchmark. */
const NEED_REDIS_TOOLS = ['bench/throughput/main', 'bench/growth/main', 'bench/profile/main', 'bench/sites/main'];

const NEED_REDIS_8 = ['verify/compare/main', 'verify/record/main'];
/** For each script, the flag with which it compares Cartwheel with Redis, Valkey and Kvrocks. */
const NEED_REFERENCE_SYSTEMS = { 'bench/load/main': '--compare', 'bench/throughput/main': '--systems' };

const APPS = 'bench/apps/main';

/** Returns the names that `--only` gives, or undefined. The script itself validates its options. */
function selectedApplications() {
  const { only } = parseArgs({ options: { only: { type: 'string' } }, strict: false }).values;
  return only?.toString().split(',');
}

await runScript(async () => {
  if (process.argv[2] === 'bench/throughput/main' && ['apps', 'collections'].includes(process.argv[3]))
    process.argv.splice(2, 2, `bench/${process.argv[3]}/main`);
  const name = process.argv[2] ?? '';
  if (!/^[a-z/-]+$/.test(name) || !existsSync(join(ROOT, 'scripts', `${name}.ts`))) {
    throw new SetupError(`There is no script '${name}' in scripts/.`);
  }
  ensureInstalled();
  if (NEED_REDIS_TOOLS.includes(name) || process.argv.includes('--redis')) ensureRedisTools();
  if (NEED_REDIS_8.includes(name) && !process.argv.some((arg) => /^--(redis|help)/.test(arg)))
    process.env.REDIS_8_SERVER = ensureRedis8();
  if (process.argv.includes(NEED_REFERENCE_SYSTEMS[name])) Object.assign(process.env, ensureReferenceSystems());
  if (name === APPS && !process.argv.includes('--help')) ensureApplicationTools(selectedApplications());
  build();
  process.argv.splice(1, 2, join(ROOT, 'dist', 'scripts', `${name}.js`));
  await import(`../../dist/scripts/${name}.js`);
});
