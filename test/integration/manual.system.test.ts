/** Runs the manual's shell examples and sessions against a three-node cluster. */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import test from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { infoFields } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS, runProgram, TestCluster, temporaryDir } from './processes.js';
import { outputPattern, PLACEHOLDER, parseSteps, terminalOutput } from './transcript.js';

const PAGES = [
  'README.md',
  ...readdirSync('server/docs')
    .filter((name) => name.endsWith('.md'))
    .map((page) => `server/docs/${page}`),
];
/** Skips blocks that install or start something, need another program or a config file, or never exit. */
const NOT_RUNNABLE =
  /\b(?:npm|docker|helm|kubectl|openssl|prometheus --config|kill|PSUBSCRIBE|REWRITE)\b|cartwheel (?:--port|\/etc)|--watch|--tls|--rdb|cartwheel (?:follow|verify)|REPLICAOF|import dump\.rdb/;
/** Matches a non-local IP address. Blocks that contain one are never run. */
const REMOTE_ADDRESS = /\b(?!127\.|0\.0\.0\.0)\d{1,3}(?:\.\d{1,3}){3}\b/;

const blocks = PAGES.flatMap((page) =>
  [...readFileSync(page, 'utf8').matchAll(/^```sh\n(.*?)^```$/gms)]
    .map(([, text = '']) => ({ page, text }))
    .filter(({ text }) => !NOT_RUNNABLE.test(text) && !REMOTE_ADDRESS.test(text)),
);

test('the shell examples in the manual run successfully', async (t) => {
  const cluster = await TestCluster.start({ args: ['--keyspace', 'lock: strict=yes'] });
  const dir = temporaryDir();
  t.teardown(async () => {
    await cluster.close();
    rmSync(dir, { recursive: true });
  });
  t.true(blocks.length >= 5);
  for (const port of cluster.ports) {
    await waitUntil(
      'locks are strict',
      READY_MS,
      async () => (await infoFields(port, 'dynamo')).get('strict_state') === 'on' || 'not yet',
    );
  }
  const [first = 0, second = 0, third = 0] = cluster.ports;
  const program = [process.execPath, ...nodeFlags(), NODE_PROGRAM].map((word) => `'${word}'`);
  // Without -e, redis-cli exits with code 0 on an error reply.
  const preamble = `set -e
    cd '${dir}'
    redis_cli() { case $1 in -p) ;; *) set -- -p ${first} "$@" ;; esac; command redis-cli -e "$@"; }
    cartwheel() { ${program.join(' ')} "$@"; }
    npx() { "$@"; }
    alias redis-cli=redis_cli`;
  for (const { page, text } of blocks) {
    const script = text
      .replaceAll(/\b70(?:01|11)\b/g, String(first))
      .replaceAll(/\b7002\b/g, String(second))
      .replaceAll(/\b7003\b/g, String(third))
      .replaceAll('/backup/', './');
    const { code, output, errorOutput } = await runProgram('sh', ['-c', `${preamble}\n${script}`]);
    t.is(code, 0, `${page}\n${text}\n${output}${errorOutput}`);
  }
});

for (const page of ['README.md', 'server/docs/search.md'])
  test(`the session in ${page} prints the output that it shows`, async (t) => {
    const cluster = await TestCluster.start();
    t.teardown(() => cluster.close());
    const steps = parseSteps(readFileSync(page, 'utf8'));
    t.true(steps.length > 0);
    const tokens: Record<string, string> = {};
    for (const step of steps) {
      const command = step.command
        .replace(/\b700[1-3]\b/, (shown) => String(cluster.ports[Number(shown) - 7001]))
        .replace(PLACEHOLDER, (_, name) => tokens[name] ?? t.fail(`<${name}> is undefined`));
      const pattern = outputPattern(step.expected);
      const output = await terminalOutput(command);
      t.regex(output, pattern, command);
      Object.assign(tokens, pattern.exec(output)?.groups);
    }
  });
