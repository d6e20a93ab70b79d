/** `node scripts/setup/run.mjs PATH ARGUMENTS…`: installs and builds as needed, then runs scripts/PATH.ts. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureInstalled } from './packages.mjs';
import { ROOT, runScript, SetupError } from './project.mjs';
import { build } from './setup.mjs';
import {
  ensureApplicationTools,
  ensureRedis8,
  ensureRedisTools,
  ensureReferenceSystems,
  ensureValkey,
} from './test-tools.mjs';

/** Benchmarks that need redis-server, redis-cli or redis-benchmark. */
const NEED_REDIS_TOOLS = ['throughput', 'growth', 'profile', 'sites', 'import-speed', 'publish'];

const NEED_REDIS_8 = ['verify/compare/main', 'verify/record/main'];
/** For each benchmark, the flag with which it compares Cartwheel with Redis, Valkey and Kvrocks. */
const NEED_REFERENCE_SYSTEMS = { load: '--compare', throughput: '--systems' };

/** Returns the names that `--only` gives, or undefined. The script itself validates its options. */
function selectedApplications() {
  const { only } = parseArgs({ options: { only: { type: 'string' } }, strict: false }).values;
  return only?.toString().split(',');
}

function ensureBenchmarkTools(args) {
  const name = /^\w/.test(args[0] ?? '') ? args[0] : 'throughput';
  if (NEED_REDIS_TOOLS.includes(name)) ensureRedisTools();
  if (name === 'publish' || args.includes(NEED_REFERENCE_SYSTEMS[name]))
    Object.assign(process.env, ensureReferenceSystems());
  if (name === 'scale' && args.includes('--valkey')) process.env.VALKEY_SERVER = ensureValkey();
  if (name === 'apps') ensureApplicationTools(selectedApplications());
  if (name === 'publish') ensureApplicationTools();
}

await runScript(async () => {
  const name = process.argv[2] ?? '';
  if (!/^[a-z/-]+$/.test(name) || !existsSync(join(ROOT, 'scripts', `${name}.ts`))) {
    throw new SetupError(`There is no script '${name}' in scripts/.`);
  }
  ensureInstalled();
  if (process.argv.includes('--redis')) ensureRedisTools();
  if (NEED_REDIS_8.includes(name) && !process.argv.some((arg) => /^--(redis|help)/.test(arg)))
    process.env.REDIS_8_SERVER = ensureRedis8();
  if (name === 'bench/main' && !process.argv.includes('--help')) ensureBenchmarkTools(process.argv.slice(3));
  build();
  // `bench publish` also runs the experiments, which the benchmarks may not import.
  const isPublish = name === 'bench/main' && process.argv[3] === 'publish';
  const script = isPublish ? 'docs/publish/main' : name;
  process.argv.splice(1, isPublish ? 3 : 2, join(ROOT, 'dist', 'scripts', `${script}.js`));
  await import(`../../dist/scripts/${script}.js`);
});
