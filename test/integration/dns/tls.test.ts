import test from 'ava';
import { TestAuthority } from '../certificates.js';
import { linkAndJoinByName } from './slow-dns-scenario.js';

test('sites link and a node joins over TLS although DNS is slow', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const { cert, key } = await authority.issue('node');
  const files = ['--tls', '--tls-link'].flatMap((prefix) =>
    Object.entries({ cert, key, 'ca-cert': authority.ca }).flatMap(([name, path]) => [`${prefix}-${name}-file`, path]),
  );
  await linkAndJoinByName(t, ['--tls-cluster', 'yes', ...files]);
});
