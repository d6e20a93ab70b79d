/** The npm scripts and flags of all releases keep working. These lists are append-only. */
import { existsSync, readFileSync } from 'node:fs';
import test from 'ava';
import { runProgram } from './processes.js';

/** These check the values of their flags before they print their help. */
const WITH_VALUES = {
  bench: `--quick --cluster --strict --systems --only buffer3,log3,single --loads plain --tests GET --rounds 2
    --seconds 0.5 --compare HEAD --json f`,
  'bench:sites': `--only cpu,cpu-pipelined,visibility,catch-up,seeding,lag --nodes 3 --keys 9 --rounds 1 --seconds 1
    --cut-seconds 1 --rate 9 --pipelined-rate 9 --node-flag=--a --node-flag=--b --unbundled`,
  'bench:size': 'soak --keys 9 --mb 1 --bytes 9 --minutes 1 --percent 9 --rate 9',
  'bench:refill': '--keys 9 --nodes 4 --rate 9 -- --durability log',
  profile: `--load mixed --pipeline 2 --value-bytes 9 --durability log --nodes 2 --node 2 --seconds 0.5 --one-key
    --out d --quick`,
  passes: '--compare HEAD --files',
  load: `--target a=1 --target b=2 --rate 9 --compare --only redis --durability log --commands get,set --connections 9
    --arrivals even --get-share 0 --keys 9 --value-bytes 0 --seconds 0.5 --warm-up 0 --fill --out d --quick`,
  growth: `--axis keys,values,connections,pipelines,idle,memory,restart,collections,subscribers --most 9 --nodes 1
    --durability log --maxmemory 1gb --seconds 0.5 --keys 1000 --sizes 1000 --rows add --kinds zset --json f --quick`,
  background: '--quick --work exchange --keys 9 --seconds 1.5 --rate 9',
  exchange: '--keys 9 --missed 1 --value-bytes 9 --partitions 16',
  'import-speed': '--keys 9 --value-bytes 9 --rounds 2 --rate 9 --replace',
  'console-cost': '--seconds 1 --nodes 2 --views cluster,load,top,queues,closed',
  experiments: 'figure5 table2 versions quorums frozen sinfonia all --seconds 0.5 --rate 9 --out d',
  'ring-study': '--seed 0 --trials 1 --svg f --scale --partitions 16 --repeat 1',
  compare: '--minutes 1 --seed 1 --path 1:2 --kind in-turn/3 --runs 1 --commands 9 --nodes 1,3 --only x --no-events',
};
/** These name the first flag that they do not know. */
const WITH_NAMES = {
  simulate:
    '--seed 1 --seeds 1 --minutes 1 --nodes 3 --durability log --faults x --trace --only x --workload x --during x',
  chaos: '--minutes 1 --seed 1 --nodes 5 --elastic --rolling --keep-disks --keep --pauses --leads --strict',
  fuzz: '--seed 1 --minutes 1 --port resp --first 1 --only x --redis',
  record: '--redis x --valkey x --only x',
  pictures: '--base-port 1 --all x',
};
const OTHERS = 'start test test:system test:long check format docs coverage build prepare prepack postpack';

const { scripts }: { scripts: Record<string, string> } = JSON.parse(readFileSync('package.json', 'utf8'));

/** Runs what `run.mjs` would, without installing or building. */
function npmRun(name: string, flags: string) {
  const [, , path, ...args] = `${scripts[name]} ${flags}`.split(/\s+/);
  return runProgram(process.execPath, [`dist/scripts/${path}.js`, ...args]);
}

for (const [name, flags] of Object.entries(WITH_VALUES)) {
  test.serial(`npm run ${name} accepts its released flags`, async (t) => {
    const { code, output, errorOutput } = await npmRun(name, `--help ${flags}`);
    t.is(code, 0, errorOutput);
    t.regex(output, new RegExp(`^Usage: .* ${name.replace('bench:', '')} `));
  });
}

for (const [name, flags] of Object.entries(WITH_NAMES)) {
  test.serial(`npm run ${name} knows its released flags`, async (t) => {
    t.regex((await npmRun(name, `${flags} --unknown`)).errorOutput, /Unknown option '--unknown'/);
  });
}

test('the other released scripts exist', (t) => {
  for (const name of OTHERS.split(' ')) t.true((scripts[name].match(/\S+\.mjs/g) ?? []).every(existsSync), name);
});

for (const [name, flags, message] of [
  ['bench', 'nothing', /'nothing'.*import-speed/s],
  ['background', '--help --seconds 0.5', /^--seconds: expected 1 to 3600/],
  ['ring-study', '--partitions 100', /^--partitions must be a power of two/],
] as const) {
  test.serial(`npm run ${name} rejects ${flags}`, async (t) => {
    const { code, errorOutput } = await npmRun(name, flags);
    t.is(code, 1);
    t.regex(errorOutput, message);
  });
}
