import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { freePortRange, freePorts, listenError } from '../../../../../scripts/harness/processes/ports.js';

/** Tries to bind the UDP port on 127.0.0.1, and prints "bound" or the error code. */
const BIND_SCRIPT = `
  const socket = require('node:dgram').createSocket('udp4');
  socket.on('error', (error) => { console.log(error.code); process.exit(); });
  socket.bind({ port: Number(process.argv[1]), address: '127.0.0.1', exclusive: true }, () => { console.log('bound'); process.exit(); });
`;

async function bindInChild(port: number): Promise<string> {
  const child = spawn(process.execPath, ['-e', BIND_SCRIPT, `${port}`], { stdio: ['ignore', 'pipe', 'inherit'] });
  const [output] = (await once(child.stdout.setEncoding('utf8'), 'data')) as [string];
  return output.trim();
}

test('freePorts returns distinct free ports and reserves them for this process', async (t) => {
  const ports = [...(await freePorts(20)), ...(await freePorts(20))];
  t.is(new Set(ports).size, 40);
  for (const port of ports) t.is(await listenError(port), undefined, `${port}`);
  t.is(await bindInChild(ports[0] ?? 0), 'EADDRINUSE');
});

test('freePortRange returns consecutive free ports and reserves them', async (t) => {
  const first = await freePortRange(3, 10_000);
  for (const port of [first, first + 1, first + 2].flatMap((each) => [each, each + 10_000])) {
    t.is(await listenError(port), undefined, `${port}`);
  }
  for (const port of [first + 2, first + 10_000]) t.is(await bindInChild(port), 'EADDRINUSE', `${port}`);
});
