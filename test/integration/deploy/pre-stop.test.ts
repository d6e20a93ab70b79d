/** Runs the preStop hook against mocks of the Kubernetes API and of its node. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { AccessDenied, readObject, TokenExpired } from '../../../server/cli/pod/kubernetes-api.js';
import { preStop } from '../../../server/cli/pod/pre-stop.js';
import { mockApi } from './mock-api.js';

const STATEFUL_SET = '/apis/apps/v1/namespaces/shop/statefulsets/db';
const PODS = '/api/v1/namespaces/shop/pods?labelSelector=app.kubernetes.io%2Fname%3Dcartwheel';

for (const [wait, replicas, reply] of [
  ['for other copies', 2, '-UNSAFE too few copies'],
  ['for a leave', 1, '+OK'],
] as const) {
  test(`a brief denial by the Kubernetes API does not end the wait ${wait}`, async (t) => {
    const api = await mockApi(t);
    const metadata = { name: 'db-1', deletionTimestamp: new Date(Date.now() + 3_600_000).toISOString() };
    api.objects.set(PODS, { items: [{ metadata: { name: 'db-0' } }, { metadata }] });
    api.objects.set(STATEFUL_SET, { spec: { replicas } });
    // After the hook's first request to the node, the API denies access. After the second, the StatefulSet is gone.
    const statuses = [403, 404];
    const node = createServer((socket) => {
      api.objects.set(STATEFUL_SET, statuses.shift() ?? 500);
      socket.on('error', () => undefined).once('data', () => socket.write(`+OK\r\n${reply}\r\n`));
    });
    const [port, consolePort] = await freePorts(2);
    await once(node.listen(port, '127.0.0.1'), 'listening');
    t.teardown(() => void node.close());
    const pod = {
      POD_NAME: 'db-1',
      POD_NAMESPACE: 'shop',
      POD_IP: '127.0.0.1',
      POD_FOUNDERS: 'db-0',
      CARTWHEEL_PORT: `${port}`,
      CARTWHEEL_CONSOLE_PORT: `${consolePort}`,
      CARTWHEEL_REQUIREPASS: 'sesame',
    };
    await preStop({ ...api.variables, ...pod }, t.log);
    t.deepEqual(statuses, []);
  });
}

for (const [token, leftS, instanceOf] of [
  ['an expired', -1, TokenExpired],
  ['a current', 3_600, AccessDenied],
] as const) {
  test(`the denial of ${token} token is reported as ${instanceOf.name}`, async (t) => {
    const { variables } = await mockApi(t);
    const claims = Buffer.from(JSON.stringify({ exp: Date.now() / 1000 + leftS })).toString('base64url');
    writeFileSync(join(`${variables.POD_SERVICE_ACCOUNT_DIR}`, 'token'), `header.${claims}.signature`);
    await t.throwsAsync(readObject(variables, STATEFUL_SET), { instanceOf });
  });
}
