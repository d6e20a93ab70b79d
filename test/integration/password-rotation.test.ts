/** Follows "Rotate a password" in security.md, with each way of retiring the old password. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { openClient, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';
import { dirOf, READY_MS, TestCluster, temporaryDir } from './processes.js';

const RETIREMENTS: [string, (cluster: TestCluster) => Promise<unknown>][] = [
  [
    'a rolling restart',
    async (cluster) => {
      for (const index of [0, 1, 2]) await cluster.restart(index, []);
    },
  ],
  ['ACL SETUSER', ({ ports }) => sendCommand(ports[0], 'ACL', 'SETUSER', 'shop', '<old')],
  ['ACL LOAD', ({ ports }) => sendCommand(ports[0], 'ACL', 'LOAD')],
];

for (const [name, retire] of byMode(RETIREMENTS.slice(0, 1), RETIREMENTS)) {
  test.serial(`a password retired by ${name} stays retired on new disks, even with an outdated file`, async (t) => {
    const dir = temporaryDir();
    t.teardown(() => rmSync(dir, { recursive: true }));
    const file = join(dir, 'users.acl');
    const configure = (password: string): void => writeFileSync(file, `user shop on >${password} ~cart:* +ping\n`);
    const expectRotated = async (port: number): Promise<void> => {
      await t.throwsAsync(sendCommand(port, 'AUTH', 'shop', 'old'), { message: /WRONGPASS/ });
      t.is(await sendCommand(port, 'AUTH', 'shop', 'new'), 'OK');
    };
    configure('old');
    const cluster = await TestCluster.start({ args: ['--aclfile', file, '--partitions', '16'] });
    t.teardown(() => cluster.close());
    await sendCommand(cluster.ports[0], 'ACL', 'SETUSER', 'shop', '>new');
    configure('new');
    await retire(cluster);
    for (const port of cluster.ports) await expectRotated(port);

    configure('old');
    const emptied = cluster.node(2);
    const others = cluster.nodes.slice(0, 2);
    await emptied.kill();
    rmSync(dirOf(emptied), { recursive: true });
    for (const node of others) node.signal('SIGSTOP');
    void emptied.launch();
    await emptied.ready(0, READY_MS);
    const early = await openClient(emptied.port);
    t.teardown(() => early.close());
    t.is(await early.call('AUTH', 'shop', 'old'), 'OK', 'an isolated node knows only its file');
    for (const node of others) node.signal('SIGCONT');
    await waitUntil('the early login is closed', READY_MS, () =>
      early.call('PING').then(
        () => 'it is open',
        () => true,
      ),
    );
    await expectRotated(emptied.port);

    await expectRotated((await cluster.join()).port);
  });
}
