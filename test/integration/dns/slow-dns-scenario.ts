import type { ExecutionContext } from 'ava';
import { localNode, secretFile } from '../../../scripts/harness/processes/local-nodes.js';
import { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { LONG_TIMEOUTS, READY_MS, temporaryDir } from '../processes.js';

export const SLOW_DNS: readonly string[] = ['--import', new URL('./slow-lookup.js', import.meta.url).href];

/** Links two sites and joins a node, all by name. Returns the first node's port. */
export async function linkAndJoinByName(t: ExecutionContext, args: readonly string[]): Promise<number> {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  const free = await freePorts(9);
  const start = async (name: string, site: string, ...more: string[]) => {
    const [port, peerPort, linkPort] = free.splice(0, 3);
    const { start: options } = localNode(dir, { port, peerPort, linkPort }, [
      ...['--announce-host', `${name}.test`, '--partitions', '16', '--enable-debug-command', 'yes'],
      ...['--site-name', site, '--link-secret-file', secretFile(dir, 'link-secret')],
      ...[...LONG_TIMEOUTS, ...args, ...more],
    ]);
    const node = new NodeProcess({ ...options, runtimeFlags: SLOW_DNS });
    t.teardown(() => node.kill().then(() => undefined));
    void node.launch();
    await node.ready(0, READY_MS);
    return { node, port, peerPort, linkPort };
  };
  const [first, remote] = await Promise.all([start('first', 'here'), start('remote', 'there')]);
  await sendCommand(first.port, 'SET', 'key', 'value');
  await sendCommand(remote.port, 'DYNAMO', 'LINK', 'ADD', `first.test:${first.linkPort}`);
  const joiner = await start('joiner', 'here', '--seeds', `first.test:${first.port}@${first.peerPort}`);
  await first.node.ready(1, READY_MS);
  for (const { port } of [remote, joiner])
    await waitUntil(
      'the key arrives',
      READY_MS,
      async () => (await sendCommand(port, 'GET', 'key')) === 'value' || 'no',
    );
  t.is(await sendCommand(joiner.port, 'APPEND', 'key', 's'), 6);
  return first.port;
}
