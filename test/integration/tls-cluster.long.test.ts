/** Tests TLS between nodes: untrusted peers are rejected, and a running cluster switches to TLS without downtime. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { Redis } from 'ioredis';
import { localNodes } from '../../scripts/harness/processes/local-nodes.js';
import { connectedPeers, infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestAuthority } from './certificates.js';
import { portPairs, TestCluster } from './processes.js';

const TIMEOUT_MS = 180_000;

/** Issues a certificate and returns the arguments that use it for peer links only. */
async function peerFiles(authority: TestAuthority, name: string): Promise<string[]> {
  const { cert, key } = await authority.issue(name);
  const ca = ['--tls-cluster-ca-cert-file', authority.ca];
  return ['--tls-cluster-cert-file', cert, '--tls-cluster-key-file', key, ...ca];
}

test.serial(
  'peers without TLS or from another CA are rejected despite knowing the secret, and both sides log it',
  async (t) => {
    const authority = await TestAuthority.make();
    t.teardown(() => authority.close());
    const foreign = await TestAuthority.make();
    t.teardown(() => foreign.close());
    const cluster = await TestCluster.start({
      nodeCount: 2,
      args: ['--tls-cluster', 'yes', ...(await peerFiles(authority, 'node'))],
    });
    t.teardown(() => cluster.close());
    const [port = 0] = cluster.ports;
    t.is(await sendCommand(port, 'SET', 'key', 'value'), 'OK');
    t.true(Number(await infoField(port, 'tls', 'tls_cluster_handshakes')) > 0);

    const peersOf = cluster.node(0).start.args;
    const [, peerPort] = peersOf;
    const kinds: readonly (readonly [string[], string, string])[] = [
      [[], 'it does not use TLS', 'the other end uses TLS, but this end does not'],
      [
        ['--tls-cluster', 'yes', ...(await peerFiles(foreign, 'stranger'))],
        'TLS: ',
        'its certificate is from an untrusted CA',
      ],
    ];
    for (const [args, memberLogText, intruderLogText] of kinds) {
      const [ports] = await portPairs(1);
      if (ports === undefined) throw new Error('there are no free ports');
      const pair = [ports, { port, peerPort: Number(peerPort) }];
      const [intruder] = localNodes(cluster.dir, pair, args);
      if (intruder === undefined) throw new Error('there is no intruder');
      void intruder.launch();
      t.teardown(() => intruder.kill());
      await intruder.ready(0, TIMEOUT_MS);
      const logged = (path: string, text: string) =>
        waitUntil(`${path} says: ${text}`, TIMEOUT_MS, () => readFileSync(path, 'utf8').includes(text) || 'not yet');
      await logged(intruder.start.logPath, intruderLogText);
      await logged(cluster.node(0).start.logPath, memberLogText);
      t.is(await connectedPeers(intruder.port), 0);
      await intruder.kill();
    }
    t.true(Number(await infoField(port, 'tls', 'tls_cluster_handshakes_failed')) >= 2);
    await waitUntil('only the legitimate peer is connected', TIMEOUT_MS, async () => {
      const seen = await connectedPeers(port);
      return seen === 1 || `${seen} peers are connected`;
    });
    t.is(await sendCommand(cluster.ports[1] ?? 0, 'GET', 'key'), 'value');
  },
);

test.serial('CONFIG SET switches a running cluster to TLS and back under load', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const cluster = await TestCluster.start({ args: await peerFiles(authority, 'node') });
  t.teardown(() => cluster.close());
  const client = new Redis(cluster.ports[0] ?? 0, '127.0.0.1');
  t.teardown(() => client.disconnect());
  let written = 0;
  const failures: string[] = [];
  let isOver = false;
  const writing = (async () => {
    while (!isOver) {
      const value = `${written}`;
      try {
        await client.set('count', value);
        if ((await client.get('count')) !== value) failures.push(`${value} is not there`);
      } catch (error) {
        failures.push(String(error));
      }
      written++;
    }
  })();
  const setModeOnAll = async (mode: string): Promise<void> => {
    for (const port of cluster.ports) {
      t.is(await sendCommand(port, 'CONFIG', 'SET', 'tls-cluster', mode), 'OK');
      await waitUntil(`node ${port} sees the others`, TIMEOUT_MS, async () => {
        const seen = await connectedPeers(port);
        return seen === 2 || `it sees ${seen}`;
      });
    }
  };
  for (const mode of ['accept', 'prefer']) await setModeOnAll(mode);
  for (const port of cluster.ports) {
    await waitUntil(`the links of node ${port} are encrypted`, TIMEOUT_MS, async () => {
      const left = await infoField(port, 'tls', 'tls_cluster_plaintext_links');
      return left === '0' || `${left} links are plaintext`;
    });
  }
  await setModeOnAll('yes');
  for (const port of cluster.ports) t.true(Number(await infoField(port, 'tls', 'tls_cluster_handshakes')) >= 2);
  for (const mode of ['prefer', 'accept', 'no']) await setModeOnAll(mode);
  isOver = true;
  await writing;
  t.true(written > 0);
  t.deepEqual(failures, []);
});
