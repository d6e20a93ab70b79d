/** Builds the container image, and runs nodes and tools from it. */
import { chownSync, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { throwIfError } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../../scripts/harness/processes/wait.js';
import { NodeClient } from '../../../server/client/node-client.js';
import { LONG_TIMEOUTS_ENV, portPairs, READY_MS, STOP_MS, temporaryDir } from '../processes.js';
import { type Image, ImageBuilder } from './image.js';
import { ImageContainer } from './image-container.js';
import { DEPLOY_DIR } from './render.js';

const PASSWORD = 'sesame';
const PACKAGE = 'usr/local/lib/node_modules/cartwheel';

const builder = new ImageBuilder();
let image: Image;

test.before('the image builds from a clone', async () => {
  await builder.makeBase();
  image = await builder.build(join(DEPLOY_DIR, '../..'));
});

test.after.always(() => builder.close());

/** As in Docker, a new volume gets the owner of the image's directory. */
function newVolume(t: ExecutionContext): string {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const { uid, gid } = statSync(join(image.root, 'data'));
  chownSync(dir, uid, gid);
  return dir;
}

async function call(port: number, ...args: readonly string[]): Promise<string> {
  const credentials = { user: 'default', password: PASSWORD };
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials, tls: undefined });
  return String(throwIfError(await client.call(...args).finally(() => client.close())));
}

function healthy(container: ImageContainer): Promise<void> {
  return waitUntil('the health check passes', READY_MS, async () => (await container.isHealthy()) || container.output);
}

test.serial('three containers form a cluster, which is backed up while one is stopped', async (t) => {
  const ports = await portPairs(3);
  const [first, , last] = ports.map(({ port }) => port);
  const volumes = ports.map(() => newVolume(t));
  const start = (index: number): ImageContainer => {
    const variables = {
      ...LONG_TIMEOUTS_ENV,
      CARTWHEEL_BIND: '127.0.0.1',
      CARTWHEEL_PORT: `${ports[index].port}`,
      CARTWHEEL_PEER_PORT: `${ports[index].peerPort}`,
      CARTWHEEL_PEERS: ports.map(({ port, peerPort }) => `127.0.0.1:${port}@${peerPort}`).join(' '),
      CARTWHEEL_REQUIREPASS: PASSWORD,
      CARTWHEEL_CLUSTER_SECRET: 'a-secret-of-this-test',
      REDISCLI_AUTH: PASSWORD,
    };
    return new ImageContainer(t, image, { volume: volumes[index], variables, args: ['--partitions', '16'] });
  };
  const nodes = [0, 1, 2].map(start);
  const canStop = (): Promise<void> =>
    waitUntil('the last node can stop', READY_MS, () => call(last, 'DYNAMO', 'CANSTOP').then(() => true));
  await canStop();
  for (const node of nodes) await healthy(node);
  t.regex(await call(first, 'INFO', 'server'), /^process_id:1\r$/m);
  t.is(statSync(join(volumes[0], 'store')).uid, 1000);
  const keys = Array.from({ length: 100 }, (_, index) => `key:${index}`);
  await call(last, 'MSET', ...keys.flatMap((key) => [key, key]));
  t.is(await call(last, 'EVAL', "return redis.call('INCR', KEYS[1])", '1', 'count'), '1');

  await canStop();
  t.is(await within(nodes[2].stop(), STOP_MS), 0);
  t.is(await call(first, 'INCR', 'count'), '2');

  const volume = newVolume(t);
  const runTool = async (...args: readonly string[]): Promise<string> => {
    const tool = new ImageContainer(t, image, { volume, variables: { REDISCLI_AUTH: PASSWORD }, args });
    t.is(await tool.exitCode, 0, tool.output);
    return tool.output;
  };
  t.regex(await runTool('backup', '--into', '/data', '--keep', '7', '-p', `${first}`), /keys written: 101/);
  const [backup] = readdirSync(volume);
  await call(first, 'DEL', ...keys);
  await runTool('restore', backup, '--replace', '-p', `${first}`);

  const restarted = start(2);
  await canStop();
  t.is(await call(last, 'MGET', 'count', ...keys), ['2', ...keys].join());
  await waitUntil('the status is healthy', READY_MS, async () => {
    const { code, output, errorOutput } = await restarted.exec('cartwheel', 'status', '-p', `${last}`);
    return code === 0 || output + errorOutput;
  });
});

test.serial('a container needs only a password, and restarts on its volume after a kill', async (t) => {
  const options = { volume: newVolume(t), variables: { CARTWHEEL_REQUIREPASS: PASSWORD }, isOffline: true };
  const killed = new ImageContainer(t, image, options);
  await healthy(killed);
  t.regex((await killed.exec('node', '-p', "fs.readFileSync('/proc/net/tcp', 'utf8')")).output, / 00000000:18EB /);
  t.is((await killed.exec('env', 'CARTWHEEL_PORT=1', 'sh', '-c', image.config.Healthcheck.Test[1])).code, 1);
  await killed.stop('SIGKILL');
  const restarted = new ImageContainer(t, image, options);
  await healthy(restarted);
  t.is(await within(restarted.stop(), STOP_MS), 0);
  t.deepEqual(image.config.Volumes, { '/data': {} });
});

test.serial('the image also builds from an unpacked package, and has no sources or archives', async (t) => {
  const other = await builder.build(join(image.root, PACKAGE));
  const options = { volume: newVolume(t), variables: { CARTWHEEL_REQUIREPASS: PASSWORD }, isOffline: true };
  await healthy(new ImageContainer(t, other, options));
  for (const path of ['src', join(PACKAGE, 'server/main.ts')]) t.false(existsSync(join(image.root, path)), path);
  t.deepEqual(readdirSync(join(image.root, 'tmp')), []);
});
