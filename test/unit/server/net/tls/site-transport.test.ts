import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { nodeClock } from '../../../../../cluster/ports/node-clock.js';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { completeConfig } from '../../../../../server/config/config.js';
import { Settings } from '../../../../../server/config/settings.js';
import { SiteTransport } from '../../../../../server/net/tls/site-transport.js';
import { TransportSecurity } from '../../../../../server/net/tls/transport-security.js';
import { RecordingLog } from '../../../cluster/storage/disk/manual-world.js';

const HOST = '127.0.0.1';
const ignore = (): void => undefined;

function transportWith(t: ExecutionContext, tlsLink: string): SiteTransport {
  const world = { clock: nodeClock, timers: new NodeTimers(), log: new RecordingLog() };
  const security = new TransportSecurity(world, new Settings(completeConfig({ tlsLink })));
  t.teardown(() => security.close());
  return new SiteTransport(world, security);
}

/** Resolves to 'received' if the listener gets plaintext, and otherwise to the dialler's reason for closing. */
async function outcome(t: ExecutionContext, diallerMode: string, listenerMode: string): Promise<string> {
  let isReceived = false;
  const listener = await transportWith(t, listenerMode).listen({ host: HOST, port: 0 }, (link) => ({
    opened: ignore,
    closed: ignore,
    received: () => {
      isReceived = true;
      link.close('done');
    },
  }));
  const reason = await new Promise<string>((closed) => {
    const opened = (): void => void link.write(Buffer.from('hello'));
    const link = transportWith(t, diallerMode).dial(
      { host: HOST, port: listener.port },
      { opened, received: ignore, closed },
    );
  });
  listener.close();
  return isReceived ? 'received' : reason;
}

test.serial('plaintext between machines needs tls-link no at both ends', async (t) => {
  t.is(await outcome(t, 'auto', 'auto'), 'received');
  // The sockets stay on loopback, and only report another address.
  const disguise = (message: unknown): void =>
    void Object.defineProperty((message as { socket: Socket }).socket, 'remoteAddress', { value: '192.0.2.1' });
  for (const channel of ['net.client.socket', 'net.server.socket']) {
    subscribe(channel, disguise);
    t.teardown(() => void unsubscribe(channel, disguise));
  }
  t.regex(await outcome(t, 'auto', 'no'), /^TLS: it is required between machines/);
  t.not(await outcome(t, 'no', 'auto'), 'received');
  t.is(await outcome(t, 'no', 'no'), 'received');
});
