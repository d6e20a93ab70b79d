import { readFileSync } from 'node:fs';
import test from 'ava';
import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../../../integration/processes.js';
import { LiveServer } from '../../server/commands/live-server.js';

test('INFO has every field listed on the monitoring page', async (t) => {
  const server = await LiveServer.start({ dir: '.' });
  t.teardown(() => server.stop());
  const page = readFileSync('server/docs/monitoring.md', 'utf8');
  const rows = [...page.matchAll(/\| (`[^|]*?) in `INFO (\w+)`/g)];
  t.true(rows.length > 5);
  await waitUntil('the disk is measured', READY_MS, () => server.server.disk.space !== undefined || 'not yet');
  for (const [, names = '', section = ''] of rows) {
    // A node without TLS has no certificate.
    if (section === 'tls') continue;
    const info = String(await sendCommand(server.port, 'INFO', section));
    for (const [, name] of names.matchAll(/`(\w+)`/g)) t.true(info.includes(`\n${name}:`), `${name} in ${section}`);
  }
});
