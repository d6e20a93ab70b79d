/** Packs, installs and runs the npm package, and uses it in an application. */
import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../scripts/harness/processes/wait.js';
import { versionText } from '../../server/protocol/product-version.js';
import { byMode } from '../run-mode.js';
import { ExampleProject, type Setup } from './example-project.js';
import { basePort, launchLine } from './launch.js';
import { CATCH_UP_MS, portPairs, READY_MS, runProgram, STOP_MS, TestCluster, temporaryDir } from './processes.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const IN_GIT =
  /^(?:\.gitignore|\.npmrc|cluster|server|scripts|test|LICENSE|README\.md|package.*\.json|tsconfig\.json)$/;
/** The command from the systemd unit. */
const [, COMMAND = ''] =
  /^ExecStart=(.+)$/m.exec(readFileSync(join(ROOT, 'scripts/deploy/cartwheel.service'), 'utf8')) ?? [];
/** Link targets that the package omits: code, its folders and the linter's configuration. */
const SOURCE_CODE = /\.(?:tsx?|mjs|lua)$|^[^.]*$|^\.biome/;
const RUNNERS = ['bullmq@6', 'jest@30', 'vitest@3'];
const FIRST_START_MS = 300_000;
const PARTITIONS = 16;
const ROUND_PAUSE_MS = 100;

let dir = '';
let archive = '';
let project: ExampleProject;
let cluster: TestCluster;

function copySources(clone: string): void {
  for (const name of readdirSync(ROOT).filter((entry) => IN_GIT.test(entry))) {
    cpSync(join(ROOT, name), join(clone, name), { recursive: true });
  }
}

/** Runs a program with `path` as PATH and asserts exit code 0. */
async function run(t: ExecutionContext, path: string, ...command: readonly string[]): Promise<void> {
  const { code, output, errorOutput } = await runProgram('env', [`PATH=${path}`, ...command]);
  t.is(code, 0, `${command.join(' ')}\n${output}${errorOutput}`);
}

test.serial.before('npm pack works on an unbuilt checkout', async (t) => {
  dir = temporaryDir();
  const clone = join(dir, 'clone');
  copySources(clone);
  symlinkSync(join(ROOT, 'node_modules'), join(clone, 'node_modules'));
  await run(t, process.env.PATH ?? '', 'npm', 'pack', clone, '--pack-destination', dir);
  archive = join(dir, readdirSync(dir).find((name) => name.endsWith('.tgz')) ?? '');
  const { output } = await runProgram('tar', ['-xzOf', archive, 'package/package.json']);
  t.regex(output, /"scripts"/);
  t.notRegex(output, /"prepare":/, 'a prepare script would make npm warn on install');
  const notices = await runProgram('tar', ['-xzOf', archive, 'package/dist/program/THIRD-PARTY-NOTICES.txt']);
  t.regex(notices.output, /^pino \d/m);
});

test.serial.before('a new project installs the archive', async () => {
  project = await ExampleProject.install(join(dir, 'from-archive'), archive, 'ioredis@6', ...RUNNERS);
  cluster = await TestCluster.start({
    args: [
      ...['--enable-debug-command', 'local', '--keyspace', 'siblings: reconcile=siblings'],
      ...['--partitions', `${PARTITIONS}`, '--transfer-settle-ms', '6000'],
    ],
  });
});

test.after.always(async () => {
  await cluster?.close();
  removeDir(dir);
});

test.serial('the installed package keeps its data across a restart', async (t) => {
  const prefix = join(dir, 'global');
  t.teardown(() => removeDir(prefix));
  const path = [join(prefix, 'bin'), process.env.PATH].join(delimiter);
  await run(t, path, 'npm', 'install', '--global', '--no-audit', '--no-fund', '--prefix', prefix, archive);

  const [ports] = await portPairs(1);
  const port = ports?.port ?? 0;
  const environment = {
    PATH: path,
    STATE_DIRECTORY: join(prefix, 'data'),
    CARTWHEEL_PORT: `${port}`,
    CARTWHEEL_PEER_PORT: `${ports?.peerPort}`,
  };
  const start = () => launchLine(t, COMMAND, environment);
  for (const [command, reply] of [
    [['SET', 'k', 'v'], 'OK'],
    [['GET', 'k'], 'v'],
  ] as const) {
    const { child, ended, printed } = start();
    await waitUntil(
      'the node responds',
      READY_MS,
      async () => (await sendCommand(port, 'PING')) === 'PONG' || printed(),
    );
    t.is(await sendCommand(port, ...command), reply);
    child.kill('SIGTERM');
    t.is(await within(ended, STOP_MS), 0, printed());
    // All output must be info-level log lines, so Node.js printed no warning about its flags.
    for (const text of printed().trimEnd().split('\n')) t.regex(text, /^\{"level":30,/);
  }
});

test.serial(
  'the package has the manual and the deployment files, and only its links to source code lead nowhere',
  (t) => {
    const { packageDir } = project;
    const filesIn = (...path: string[]) => readdirSync(join(...path), { recursive: true, encoding: 'utf8' }).sort();
    for (const folder of ['server/docs', 'scripts/deploy'])
      t.deepEqual(
        filesIn(packageDir, folder),
        filesIn(ROOT, folder).filter((file) => !file.startsWith('.')),
      );
    for (const page of filesIn(packageDir).filter((file) => file.endsWith('.md') && !file.includes('node_modules'))) {
      for (const [, target] of readFileSync(join(packageDir, page), 'utf8').matchAll(/\]\((?![a-z]+:)([^)\s#]+)/g)) {
        const path = join(dirname(page), target);
        t.true(existsSync(join(packageDir, path)) || SOURCE_CODE.test(path), `${page} links to ${target}`);
      }
    }
  },
);

test.serial(
  'the helper loads no other file of the package, and the manifest and the program can still be resolved',
  async (t) => {
    const ownFiles = 'Object.keys(require.cache).filter((path) => path.includes("node_modules/cartwheel/")).length';
    t.is(await project.node('-p', `require("cartwheel/ioredis"), ${ownFiles}`), '1');
    const require = createRequire(join(project.dir, 'package.json'));
    for (const path of ['package', 'package.json']) t.is(require(`cartwheel/${path}`).version, versionText());
    const program = require.resolve('cartwheel/dist/program/main.js');
    t.is(require.resolve('cartwheel/dist/program/main'), program);
    t.true((await project.node(program, '--version')).includes(versionText()));
  },
);

test.serial('npm start in a fresh clone neither installs nor compiles anything for the tests', async (t) => {
  const clone = join(dir, 'first-start');
  copySources(clone);
  const port = await basePort();
  const { child, ended, printed } = launchLine(t, `npm --prefix '${clone}' start -- --base-port ${port} --nodes 1`);
  await waitUntil(
    'the node responds',
    FIRST_START_MS,
    async () => (await sendCommand(port, 'PING')) === 'PONG' || printed(),
  );
  child.kill('SIGTERM');
  await within(ended, STOP_MS);
  for (const path of ['node_modules/ava', 'dist/test', 'dist/scripts/bench'])
    t.false(existsSync(join(clone, path)), path);
});

test.serial('a fresh clone builds with --omit=optional, which skips the binaries of the build tools', async (t) => {
  const clone = join(dir, 'no-optional');
  copySources(clone);
  await run(t, process.env.PATH ?? '', 'npm', 'ci', '--prefix', clone, '--omit=optional', '--no-audit', '--no-fund');
  await run(t, process.env.PATH ?? '', join(clone, 'dist/program/main.js'), '--version');
});

async function runExample(t: ExecutionContext, application: ExampleProject, setup: Setup): Promise<void> {
  const { port } = cluster.node(0);
  await sendCommand(port, 'DEL', 'cart:7');
  await application.compile(setup, cluster.ports);
  t.is(await application.node(`${setup}/main.js`), "[ 'bread', 'eggs', 'milk' ]", setup);
  t.true(Number(await sendCommand(port, 'TTL', 'cart:7')) > 0, setup);
}

test.serial("the manual's cart example compiles with strict and runs, as an ES module and as CommonJS", async (t) => {
  const setups = byMode<Setup[]>(['esm', 'commonjs'], ['esm', 'commonjs', 'bundler']);
  for (const setup of setups) await runExample(t, project, setup);
});

test.serial('the examples run when installed from a git URL, with ioredis 5 and TypeScript 5', async (t) => {
  const repository = join(dir, 'repository');
  copySources(repository);
  const git = ['git', '-C', repository, '-c', 'user.name=Test', '-c', 'user.email=test@localhost'];
  for (const args of [['init'], ['add', '.'], ['commit', '--no-gpg-sign', '-m', 'Add the sources']]) {
    await run(t, process.env.PATH ?? '', ...git, ...args);
  }
  const url = `git+${pathToFileURL(repository)}`;
  const application = await ExampleProject.install(join(dir, 'from-git'), url, 'ioredis@5', 'typescript@5', ...RUNNERS);
  for (const setup of ['esm', 'node10'] as const) await runExample(t, application, setup);
  await runTests(t, application);
  await assertClusterVersion(t, application);
});

test.serial('a cluster of the installed archive reports the version of the package', (t) =>
  assertClusterVersion(t, project),
);

async function assertClusterVersion(t: ExecutionContext, application: ExampleProject): Promise<void> {
  const script = `require('cartwheel').start({ nodes: 3 }).then(async ({ nodes, stop }) => {
    for (const { url } of nodes) {
      const client = new (require('ioredis').Redis)(url);
      console.log(String(await client.incr('nodes')), /cartwheel_version:(.+)/.exec(await client.info())[1]);
      client.disconnect();
    }
    await stop();
  })`;
  t.is(await application.node('-e', script), [1, 2, 3].map((count) => `${count} ${versionText()}`).join('\n'));
}

async function runTests(t: ExecutionContext, application: ExampleProject): Promise<void> {
  t.regex(await application.runTests('node:test'), /pass 3$/m);
  t.regex(await application.runTests('vitest'), /Tests +3 passed/);
  t.like(JSON.parse(await application.runTests('jest')), { numPassedTests: 3, success: true });
}

test.serial("the manual's tests of start() pass under each runner, also without any native library", async (t) => {
  await runTests(t, project);
  const withDir = `require('cartwheel').start({ dir: 'data' }).then(({ stop }) => stop(), ({ message }) => console.log(message))`;
  t.is(await project.node('-e', withDir), '');
  for (const native of ['../@harperfast', 'node_modules', 'dist/program/node_modules'])
    removeDir(join(project.packageDir, native));
  await runTests(t, project);
  t.regex(await project.node('-e', withDir), /RocksDB/);
});

test.serial('two writers of the cart example lose no item during a join and a network partition', async (t) => {
  const { addItem, listItems } = await project.loadCart();
  const writers = [0, 2].map((index) => new Redis(cluster.node(index).port, '127.0.0.1'));
  for (const writer of writers) t.teardown(() => writer.disconnect());
  const keys = ['cart:a', 'cart:b', 'cart:c', 'siblings:a', 'siblings:b', 'siblings:c'];
  const added: string[] = [];
  /**
   * Each writer adds an item to every cart. Commands may fail until the nodes notice a partition, so they are retried.
   */
  const addRound = () =>
    Promise.all(
      writers.flatMap((writer) => {
        const item = `item ${added.length}`;
        added.push(item);
        return keys.map((key) =>
          waitUntil(`${item} is in ${key}`, READY_MS, () => addItem(writer, key, item).then(() => true)),
        );
      }),
    );
  const assertComplete = async (): Promise<void> => {
    for (const key of keys) {
      await waitUntil(`${key} has every item`, READY_MS, async () => {
        const carts = await Promise.all(writers.map((writer) => listItems(writer, key)));
        return added.filter((item) => carts.some((items) => !items.includes(item))).join() || true;
      });
    }
  };

  await addRound();
  const writeUntilJoined = waitUntil(
    'the fourth node has taken over its partitions',
    CATCH_UP_MS,
    async () => {
      await addRound();
      const held = await Promise.all(cluster.ports.map((port) => infoField(port, 'membership', 'partitions_held')));
      const total = held.reduce((sum, count) => sum + Number(count), 0);
      return (Number(held[3]) > 0 && total === 3 * PARTITIONS) || held.join();
    },
    ROUND_PAUSE_MS,
  );
  await Promise.all([cluster.join(), writeUntilJoined]);
  await assertComplete();

  await separateHalves(CATCH_UP_MS);
  for (let round = 0; round < 3; round++) await addRound();
  t.notDeepEqual(await listItems(writers[0], keys[0]), await listItems(writers[1], keys[0]));
  await separateHalves(0);
  await addRound();
  await assertComplete();
});

/** Drops the traffic between the first two nodes and the others for `ms`. 0 reconnects them. */
async function separateHalves(ms: number): Promise<void> {
  const { ports } = cluster;
  for (const [index, other] of ports.entries()) {
    const id = String(await sendCommand(other, 'CLUSTER', 'MYID'));
    const farSide = index < 2 ? ports.slice(2) : ports.slice(0, 2);
    for (const port of farSide) await sendCommand(port, 'DEBUG', 'PEER-DROP', id, 'both', `${ms}`);
  }
}
