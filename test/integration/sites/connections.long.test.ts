/** Addresses, secrets and TLS of links, and the reasons that an operator gets for mistakes in them. */
import { writeFileSync } from 'node:fs';
import test from 'ava';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { replaceFiles, TestAuthority } from '../certificates.js';
import { addLink, launchNode, SECRET, type Site, startSite, untilLink, untilLogged } from './site-fixtures.js';

const NEXT_SECRET = 'the next secret of these sites';

function configure({ port }: Site, ...pairs: readonly string[]): Promise<unknown> {
  return sendCommand(port, 'CONFIG', 'SET', ...pairs);
}

test('a wrong address or secret is explained, and a secret is rotated without a restart', async (t) => {
  const [closed, peerPort] = await freePorts(2);
  const fra = await startSite(t, 'fra', ['--cluster-secret', SECRET, '--peer-port', `${peerPort}`]);
  const nyc = await startSite(t, 'nyc', ['--link-port', '0']);
  const proxy = await FaultyProxy.start(fra.linkPort);
  t.teardown(() => proxy.close());
  await t.throwsAsync(addLink(nyc, closed), { message: /cannot connect to .*ECONNREFUSED/ });
  await t.throwsAsync(addLink(fra, fra.linkPort), { message: /give another site's address/ });
  for (const port of [fra.port, peerPort])
    await t.throwsAsync(addLink(nyc, port), { message: /not (be )?a link port/ });
  writeFileSync(nyc.secretFile, NEXT_SECRET);
  await t.throwsAsync(addLink(nyc, proxy.port), { message: /different link secrets/ });
  await untilLogged(fra, /"audit":true.*different link secrets/);
  writeFileSync(nyc.secretFile, SECRET);
  await configure(fra, 'link-address', `127.0.0.1:${closed}`);
  await t.throwsAsync(addLink(nyc, proxy.port), { message: new RegExp(`set link-address .*:${proxy.port}$`) });
  await configure(fra, 'link-address', `127.0.0.1:${proxy.port}`);
  await addLink(nyc, fra.linkPort);
  await untilLink(nyc, /^live/);

  writeFileSync(fra.secretFile, NEXT_SECRET);
  proxy.cut();
  await untilLink(nyc, /^refused .*different link secrets/);
  writeFileSync(fra.secretFile, 'short');
  await untilLogged(fra, /keeping the previous secrets/);
  writeFileSync(nyc.secretFile, `${SECRET}\n${NEXT_SECRET}\n`);
  await untilLink(nyc, /^live/);
});

test('sites link over mutual TLS, and explain a missing or untrusted certificate', async (t) => {
  const [trusted, other] = await Promise.all([TestAuthority.make(), TestAuthority.make()]);
  for (const authority of [trusted, other]) t.teardown(() => authority.close());
  const [good, own] = [await trusted.issue('fra'), await other.issue('nyc')];
  const inherited = ['--tls-cert-file', good.cert, '--tls-key-file', good.key, '--tls-ca-cert-file', trusted.ca];
  const [fra, nyc] = await Promise.all([startSite(t, 'fra', ['--tls-link', 'yes', ...inherited]), startSite(t, 'nyc')]);
  await t.throwsAsync(addLink(nyc, fra.linkPort), { message: /TLS: the other end requires it/ });
  await t.throwsAsync(addLink(fra, nyc.linkPort), { message: /TLS: it does not use TLS/ });
  await configure(
    nyc,
    'tls-link-cert-file',
    own.cert,
    'tls-link-key-file',
    own.key,
    'tls-link-ca-cert-file',
    trusted.ca,
  );
  await t.throwsAsync(addLink(fra, nyc.linkPort), { message: /its certificate is from an untrusted CA/ });
  await t.throwsAsync(addLink(nyc, fra.linkPort), { message: /may not accept the certificate of this node/ });
  replaceFiles(good, own);
  await untilLogged(nyc, /files changed.*TLS configuration reloaded/);
  writeFileSync(nyc.secretFile, NEXT_SECRET);
  await t.throwsAsync(addLink(nyc, fra.linkPort), { message: /different link secrets/ });
  writeFileSync(nyc.secretFile, SECRET);
  await addLink(nyc, fra.linkPort);
  const value = 'x'.repeat(1_000_000);
  await sendCommand(fra.port, 'SET', 'large', value);
  await sendCommand(fra.port, 'DYNAMO', 'WAITSITES', '1', '0');
  t.true((await sendCommand(nyc.port, 'GET', 'large')) === value);

  // The restart drops the options from CONFIG SET.
  await nyc.node.kill();
  await launchNode(nyc.node);
  await Promise.all([fra, nyc].map((site) => untilLink(site, /^refused .*TLS/)));
  await configure(fra, 'tls-link', 'no');
  await untilLink(nyc, /^live/);
  await configure(fra, 'tls-link', 'yes');
  await untilLink(nyc, /^refused .*TLS/);
});
