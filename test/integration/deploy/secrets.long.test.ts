/** Runs the Helm chart with the operator's own Secrets. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { TestAuthority } from '../certificates.js';
import { CATCH_UP_MS } from '../processes.js';
import { ControlPlane } from './control-plane.js';
import { StatefulSet } from './stateful-set.js';

const OLD = 'the-old-secret-of-this-test';
const NEW = 'the-new-secret-of-this-test';
const GUIDE = new URL('../../../../server/docs/containers.md', import.meta.url);

let plane: ControlPlane;

test.before(async () => {
  plane = await ControlPlane.start();
});

test.after.always(() => plane?.close());

test.serial("with the guide's ACL file, the ServiceMonitor scrapes and the hook logs in", async (t) => {
  const users = readFileSync(GUIDE, 'utf8').match(/^user .*/gm) ?? [];
  const mine = {
    'cluster-secret': OLD,
    password: 'sesame',
    'metrics-user': 'prometheus',
    'metrics-password': 'METRICS-PASSWORD',
    'hook-user': 'hook',
    'hook-password': 'HOOK-PASSWORD',
    'users.acl': [...users, 'user ops on >sesame ~* +@all'].join('\n'),
  };
  const values = {
    existingSecret: 'mine',
    serviceMonitor: { enabled: true },
    options: { partitions: 32, aclfile: '/var/run/secrets/cartwheel/users.acl' },
    extraEnv: [{ name: 'TEST_USER', value: 'ops' }],
  };
  const set = await StatefulSet.install(t, plane, values, { mine });
  await set.ready();
  const pod = set.pod(2);
  t.regex(await set.scrape(2), /^cartwheel_nodes_reachable 3$/m);
  t.is(await set.recreate(2), 0);
  t.notRegex(pod.output, /cartwheel pod/);
});

test.serial('a site links over TLS, and stays linked while both secrets are rotated', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const { cert, key } = await authority.issue('site');
  const read = (path: string): string => readFileSync(path, 'utf8');
  const tls = { 'tls.crt': read(cert), 'tls.key': read(key), 'ca.crt': read(authority.ca) };
  const [port] = await freePorts(1);
  const installSite = (name: string) => {
    // The sites have separate DNS.
    const sites = { enabled: true, name, secret: 'link', tlsSecret: 'tls', port, address: `$(POD_IP):${port}` };
    const mine = { 'cluster-secret': `${name}-${OLD}`, password: 'sesame' };
    return StatefulSet.install(
      t,
      plane,
      { sites, existingSecret: 'mine' },
      { tls, link: { 'link-secret': OLD }, mine },
    );
  };
  const fra = await installSite('fra');
  const nyc = await installSite('nyc');
  await fra.ready();
  await nyc.ready();
  await nyc.pod(0).call('DYNAMO', 'LINK', 'ADD', `${fra.pod(0).ip}:${fra.port('link')}`);
  for (const secrets of [[OLD, NEW], [NEW]]) {
    for (const site of [fra, nyc]) await site.release.patchSecret('link', { 'link-secret': secrets.join('\n') });
    await fra.release.patchSecret('mine', { 'cluster-secret': secrets.map((secret) => `fra-${secret}`).join('\n') });
    await fra.rollOut();
    const value = await fra.pod(0).call('INCR', 'steps');
    await waitUntil(
      'the write arrives',
      CATCH_UP_MS,
      async () => (await nyc.pod(1).call('GET', 'steps')) === value || 'no',
    );
  }
  t.is(await nyc.pod(2).call('GET', 'steps'), '2');
});
