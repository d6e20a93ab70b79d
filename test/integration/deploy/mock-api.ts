import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { TestAuthority } from '../certificates.js';
import type { Variables } from './containers.js';

const TOKEN = 'test-token';

export interface MockApi {
  /** By path, an object or the status code of a failure. */
  readonly objects: Map<string, object | number>;
  /** Directs a pod to this API. */
  readonly variables: Variables;
}

/** Starts a mock of the Kubernetes API on loopback, with its own certificate authority and service account. */
export async function mockApi(t: ExecutionContext): Promise<MockApi> {
  const authority = await TestAuthority.make();
  const { cert, key } = await authority.issue('api');
  writeFileSync(join(authority.dir, 'token'), TOKEN);
  const objects: MockApi['objects'] = new Map();
  const server = createServer(
    { cert: readFileSync(cert), key: readFileSync(key) },
    ({ url = '', headers }, response) => {
      const found = headers.authorization === `Bearer ${TOKEN}` ? (objects.get(url) ?? 404) : 401;
      response.writeHead(typeof found === 'number' ? found : 200).end(JSON.stringify(found));
    },
  );
  const [port] = await freePorts(1);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  t.teardown(() => {
    server.close();
    authority.close();
  });
  const variables = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: `${port}`,
    POD_SERVICE_ACCOUNT_DIR: authority.dir,
  };
  return { objects, variables };
}
