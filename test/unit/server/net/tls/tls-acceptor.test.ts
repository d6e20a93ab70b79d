import net from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import anyTest, { type TestFn } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { completeConfig } from '../../../../../server/config/config.js';
import { TlsAcceptor } from '../../../../../server/net/tls/tls-acceptor.js';
import { readSetup } from '../../../../../server/net/tls/tls-setup.js';
import { type CertificateFiles, clientTlsOptions, TestAuthority } from '../../../../integration/certificates.js';
import { ManualTimers } from '../../../cluster/storage/disk/manual-world.js';

const DEADLINE_MS = 120_000;
const LIMITS = { pendingMax: 3, timeLimitMs: 5_000 };

const test = anyTest as TestFn<{ authority: TestAuthority; files: CertificateFiles }>;

test.before(async (t) => {
  t.context.authority = await TestAuthority.make();
  t.context.files = await t.context.authority.issue('node');
});

test.after.always((t) => t.context.authority.close());

/** A TLS acceptor on its own port. Records the admitted sockets and the reasons for rejections. */
class Fixture {
  readonly timers = new ManualTimers();
  readonly acceptor = new TlsAcceptor(this.timers, LIMITS);
  readonly admitted: TLSSocket[] = [];
  /** The first bytes of each admitted plaintext connection. */
  readonly plain: string[] = [];
  readonly reasons: string[] = [];
  readonly #server = net.createServer((socket) => this.acceptor.accept(socket));
  readonly #sockets: net.Socket[] = [];

  static async open(authority: TestAuthority, { cert, key }: CertificateFiles, allowsPlain = false): Promise<Fixture> {
    const fixture = new Fixture();
    const given = { tlsPort: 1, tlsCertFile: cert, tlsKeyFile: key, tlsCaCertFile: authority.ca };
    fixture.acceptor.configure(readSetup(completeConfig(given)).clients);
    fixture.acceptor.setHandler({
      admit: (socket) => fixture.admitted.push(socket),
      acceptsPlain: () => allowsPlain,
      admitPlain: (socket) => void socket.once('data', (chunk: Buffer) => fixture.plain.push(chunk.toString())),
      onRejected: (_address, reason) => fixture.reasons.push(reason),
    });
    await new Promise<void>((resolve) => {
      fixture.#server.listen(0, '127.0.0.1', resolve);
    });
    return fixture;
  }

  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('the server has no port');
    return address.port;
  }

  /** Connects without TLS, waits until the acceptor has seen the connection, and sends `bytes`. */
  async connectPlain(bytes = ''): Promise<net.Socket> {
    const before = this.acceptor.pending + this.reasons.length;
    const socket = net.connect(this.port, '127.0.0.1');
    socket.on('error', () => undefined);
    this.#sockets.push(socket);
    await waitUntil(
      'the acceptor sees the connection',
      DEADLINE_MS,
      () => this.acceptor.pending + this.reasons.length > before || 'no',
    );
    if (bytes !== '') socket.write(bytes);
    return socket;
  }

  close(): void {
    this.acceptor.close();
    this.#server.close();
    for (const socket of [...this.#sockets, ...this.admitted]) socket.destroy();
  }
}

test('silent connections time out and do not lock out valid clients', async (t) => {
  const { authority, files } = t.context;
  const fixture = await Fixture.open(authority, files);
  t.teardown(() => fixture.close());
  for (let count = 0; count < 5; count++) await fixture.connectPlain();
  t.is(fixture.acceptor.pending, LIMITS.pendingMax);
  t.deepEqual(fixture.reasons, ['too many handshakes at once', 'too many handshakes at once']);
  const client = connect({ host: '127.0.0.1', port: fixture.port, ...clientTlsOptions(authority, files) });
  t.teardown(() => client.destroy());
  await waitUntil('the valid client is admitted', DEADLINE_MS, () => fixture.admitted.length === 1 || 'not yet');
  t.is(fixture.acceptor.admitted, 1);
  await fixture.timers.advance(LIMITS.timeLimitMs);
  t.is(fixture.acceptor.pending, 0);
  t.deepEqual(fixture.reasons.slice(3), ['no handshake within 5000 ms', 'no handshake within 5000 ms']);
  t.is(fixture.acceptor.refused, 5);
});

test('a stalled TLS handshake times out', async (t) => {
  const fixture = await Fixture.open(t.context.authority, t.context.files);
  t.teardown(() => fixture.close());
  const socket = await fixture.connectPlain('\x16\x03\x01\x02\x00\x01');
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.resume();
  t.is(fixture.acceptor.pending, 1);
  await fixture.timers.advance(LIMITS.timeLimitMs);
  await closed;
  t.deepEqual(fixture.reasons, ['no handshake within 5000 ms']);
});

test('a plaintext client gets a TLS alert, or is admitted with its first bytes intact if plaintext is allowed', async (t) => {
  const { authority, files } = t.context;
  const strict = await Fixture.open(authority, files);
  t.teardown(() => strict.close());
  const refused = await strict.connectPlain('PING\r\n');
  const response = await new Promise<Buffer>((resolve) => refused.once('data', resolve));
  t.deepEqual([...response], [21, 3, 3, 0, 2, 2, 70]);
  t.deepEqual(strict.reasons, ['it does not use TLS']);

  const open = await Fixture.open(authority, files, true);
  t.teardown(() => open.close());
  await open.connectPlain('PING\r\n');
  await waitUntil('the plaintext client is admitted', DEADLINE_MS, () => open.plain.length === 1 || 'not yet');
  t.deepEqual(open.plain, ['PING\r\n']);
  t.is(open.acceptor.refused, 0);
});

test('each rejected connection is reported with its own reason', async (t) => {
  const { authority, files } = t.context;
  const untrustedCa = await TestAuthority.make();
  t.teardown(() => untrustedCa.close());
  const untrusted = {
    ...clientTlsOptions(untrustedCa, await untrustedCa.issue('stranger')),
    ca: clientTlsOptions(authority).ca,
  };
  const namesakeCa = await TestAuthority.make(authority);
  t.teardown(() => namesakeCa.close());
  const wrongSignature = { ...clientTlsOptions(namesakeCa, await namesakeCa.issue('stranger')), ca: untrusted.ca };
  const fixture = await Fixture.open(authority, files);
  t.teardown(() => fixture.close());
  for (const [options, reason] of [
    [untrusted, /from an untrusted CA/],
    [wrongSignature, /CERT_SIGNATURE_FAILURE/],
    [{ ca: untrusted.ca }, /it presented no certificate/],
    [untrusted, /from an untrusted CA/],
  ] as const) {
    const before = fixture.reasons.length;
    const client = connect({ host: '127.0.0.1', port: fixture.port, ...options });
    client.on('error', () => undefined);
    t.teardown(() => client.destroy());
    await waitUntil('the client is rejected', DEADLINE_MS, () => fixture.reasons.length > before || 'not yet');
    t.regex(fixture.reasons.at(-1) ?? '', reason);
  }
  t.is(fixture.admitted.length, 0);
  t.is(fixture.acceptor.pending, 0);
});
