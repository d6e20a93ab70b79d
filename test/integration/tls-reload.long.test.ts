/** Tests certificate reloading on a running node, and TLS configuration errors at startup. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { clientTlsOptions, replaceFiles, TestAuthority, tlsArgs } from './certificates.js';
import { logLines } from './log-lines.js';
import { runProgram, TestCluster, temporaryDir } from './processes.js';
import { TlsClient, tryPing } from './tls-client.js';

const TIMEOUT_MS = 120_000;

test.serial(
  'after a certificate reload, new connections use the new certificate and existing ones stay open',
  async (t) => {
    const authority = await TestAuthority.make();
    t.teardown(() => authority.close());
    const node = await authority.issue('node');
    const second = await authority.issue('second');
    const third = await authority.issue('third', { days: 400 });
    const options = clientTlsOptions(authority, await authority.issue('client'));
    const [tlsPort = 0] = await freePorts(1);
    const cluster = await TestCluster.start({ nodeCount: 1, args: tlsArgs(tlsPort, authority, node) });
    t.teardown(() => cluster.close());
    const [port = 0] = cluster.ports;
    const certificateNow = async (): Promise<string> => {
      const client = await TlsClient.open(tlsPort, options);
      const { fingerprint } = client;
      client.close();
      return fingerprint;
    };
    const early = await TlsClient.open(tlsPort, options);
    t.teardown(() => early.close());
    const first = early.fingerprint;

    // Reload triggered by a file change.
    replaceFiles(second, node);
    await waitUntil(
      'the new certificate is in use',
      TIMEOUT_MS,
      async () => (await certificateNow()) !== first || 'not yet',
    );
    t.is(await early.ping(), '+PONG');
    const next = await certificateNow();

    // An invalid file is logged and ignored.
    writeFileSync(node.cert, 'no certificate');
    const reason = `can't use tls-cert-file '${node.cert}': it holds no certificate`;
    const complaint = () =>
      logLines(cluster.node(0).start.logPath).find((line) => String(line.reason).startsWith(reason));
    await waitUntil('the broken file is noticed', TIMEOUT_MS, () => complaint() !== undefined || 'not yet');
    t.is(complaint()?.level, 50);
    t.true(Number(await infoField(port, 'tls', 'tls_reloads_failed')) > 0);
    t.is(await certificateNow(), next);

    // Reload by CONFIG SET. Certificate and key must be set together; a mismatched pair gets Redis's error text.
    await t.throwsAsync(sendCommand(port, 'CONFIG', 'SET', 'tls-cert-file', third.cert), {
      message:
        /^ERR CONFIG SET failed \(possibly related to argument 'tls-cert-file'\) - Unable to update TLS configuration\. Check server logs\.$/,
    });
    const ended = await authority.issue('ended', { days: -1 });
    const setting = sendCommand(port, 'CONFIG', 'SET', 'tls-cert-file', ended.cert, 'tls-key-file', ended.key);
    await t.throwsAsync(setting, { message: /Unable to update TLS configuration/ });
    const expired = /^the certificate 'CN=ended' has expired, on \d{4}-/;
    t.true(logLines(cluster.node(0).start.logPath).some((line) => expired.test(String(line.reason))));
    t.is(await certificateNow(), next);
    t.is(await sendCommand(port, 'CONFIG', 'SET', 'tls-cert-file', third.cert, 'tls-key-file', third.key), 'OK');
    t.not(await certificateNow(), next);
    t.is(await infoField(port, 'tls', 'tls_certificate_days_left'), '399');

    // Reload by SIGHUP, which must not kill the process.
    const reloads = Number(await infoField(port, 'tls', 'tls_reloads'));
    cluster.node(0).signal('SIGHUP');
    await waitUntil(
      'SIGHUP triggers a reload',
      TIMEOUT_MS,
      async () => Number(await infoField(port, 'tls', 'tls_reloads')) > reloads || 'not yet',
    );
    t.is(await early.ping(), '+PONG');
  },
);

test.serial('TLS configuration errors at startup name the option and file, with exit code 1', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const node = await authority.issue('node');
  const other = await authority.issue('other');
  const locked = await authority.issue('locked', { passphrase: 'not told' });
  const dir = temporaryDir();
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const [tlsPort = 0] = await freePorts(1);
  const start = (...args: readonly string[]) =>
    runProgram('node', [NODE_PROGRAM, '--port', '0', '--tls-port', tlsPort, '--dir', join(dir, 'data'), ...args]);
  const good = ['--tls-cert-file', node.cert, '--tls-key-file', node.key, '--tls-ca-cert-file', authority.ca];
  const missing = join(dir, 'missing.pem');
  const cases: readonly (readonly [string[], string])[] = [
    [[], "option 'tls-cert-file' must be given for TLS"],
    [[...good, '--tls-cert-file', missing], `can't read tls-cert-file '${missing}': there is no such file`],
    [[...good, '--tls-key-file', missing], `can't read tls-key-file '${missing}': there is no such file`],
    [
      [...good, '--tls-key-file', other.key],
      `can't use tls-key-file '${other.key}': it is not the key of tls-cert-file`,
    ],
    [[...good, '--tls-key-file', node.cert], `can't use tls-key-file '${node.cert}': it holds no private key in PEM`],
    [
      [...good, '--tls-cert-file', locked.cert, '--tls-key-file', locked.key],
      `can't use tls-key-file '${locked.key}': it has a passphrase: give it as tls-key-file-pass`,
    ],
    [
      [...good, '--tls-cert-file', locked.cert, '--tls-key-file', locked.key, '--tls-key-file-pass', 'wrong'],
      `can't use tls-key-file '${locked.key}': the passphrase in tls-key-file-pass is wrong`,
    ],
    [[...good.slice(0, 4)], "option 'tls-ca-cert-file' or 'tls-ca-cert-dir' must be given"],
    [
      [...good.slice(0, 4), '--tls-ca-cert-dir', dir],
      `can't read tls-ca-cert-dir '${dir}': no file in it holds a certificate`,
    ],
    [[...good, '--tls-protocols', 'SSLv3'], "bad value 'SSLv3' for option 'tls-protocols'"],
  ];
  for (const [args, message] of cases) {
    const { code, errorOutput } = await start(...args);
    t.is(code, 1, message);
    t.true(errorOutput.startsWith(`cartwheel: ${message}`), errorOutput);
  }
});

test.serial('a node without a plaintext port serves only TLS clients, using tls-ca-cert-dir', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const { cert, key } = await authority.issue('node');
  const options = clientTlsOptions(authority, await authority.issue('client'));
  const [tlsPort = 0] = await freePorts(1);
  const dir = temporaryDir();
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const files = ['--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-dir', authority.dir];
  const node = runProgram('node', [NODE_PROGRAM, '--port', 0, '--tls-port', tlsPort, '--dir', dir, ...files]);
  await waitUntil('the node responds', TIMEOUT_MS, async () => {
    const reply = await tryPing(tlsPort, options);
    return reply === '+PONG' || reply;
  });
  await t.throwsAsync(sendCommand(tlsPort, 'PING'));
  const client = await TlsClient.open(tlsPort, options);
  client.send('SHUTDOWN');
  const { code, output } = await node;
  t.is(code, 0);
  t.regex(output, new RegExp(`"tlsPort":${tlsPort},"node":"[0-9a-f]{40}","msg":"ready to accept connections"`));
});
