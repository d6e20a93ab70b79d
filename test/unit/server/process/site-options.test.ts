import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { SiteOptions } from '../../../../cluster/sites/site-node.js';
import { spaceOf } from '../../../../cluster/storage/disk/node-free-space.js';
import { nodeTransport } from '../../../../cluster/wire/node-transport.js';
import { filesOnDisk } from '../../../../server/config/config-files.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { Settings } from '../../../../server/config/settings.js';
import { siteOptionsOf } from '../../../../server/process/site-options.js';
import { RecordingLog } from '../../cluster/storage/disk/manual-world.js';

const SITE = '--site-name fra --link-port 7400 --link-secret-file secret';
const SECRET = 'a secret of this test';

async function optionsOf(t: ExecutionContext, line: string, secrets = SECRET): Promise<SiteOptions> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'secret'), secrets);
  const config = loadConfig({ argv: ['--dir', dir, ...line.split(' ')], environment: {}, files: filesOnDisk });
  return await siteOptionsOf(new Settings(config), nodeTransport, new RecordingLog());
}

test('by default a node neither listens for sites nor dials them, and retains a tenth of its disk', async (t) => {
  const retainBytesMax = Math.floor((await spaceOf(tmpdir())()).allBytes * 0.1);
  const options = await optionsOf(t, '--port 7001');
  t.like(options, { listen: undefined, address: undefined, logBytesMax: 64 * 2 ** 20, retainBytesMax });
  t.deepEqual(options.secrets, []);
});

test('a site advertises link-address, or else a specific link-bind, or else announce-host', async (t) => {
  const cases = {
    '--link-address [::1]:443': { host: '::1', port: 443 },
    '--link-bind 127.0.0.2': { host: '127.0.0.2', port: 7400 },
    '--link-bind 0.0.0.0 --announce-host localhost': { host: 'localhost', port: 7400 },
  };
  for (const [line, address] of Object.entries(cases)) t.like(await optionsOf(t, `${SITE} ${line}`), { address });
});

test('incomplete or invalid link options are refused with the reason', async (t) => {
  const cases = {
    '--link-port 7400': /needs 'site-name' and 'link-secret-file'/,
    '--link-secret-file secret': /needs 'site-name'/,
    '--link-address localhost:7400': /needs 'link-port'/,
    [`${SITE} --link-address localhost`]: /host:port/,
    [`${SITE} --link-address 0.0.0.0:7400`]: /that other sites can dial/,
    [`${SITE} --port 7400`]: /a port of its own/,
    [`${SITE} --link-secret-file missing`]: /can't read link-secret-file/,
  };
  for (const [line, message] of Object.entries(cases)) await t.throwsAsync(optionsOf(t, line), { message });
  for (const secrets of ['', 'short', `${SECRET}\n`.repeat(3)])
    await t.throwsAsync(optionsOf(t, SITE, secrets), { message: /one or two lines, each of at least 16 characters$/ });
});
