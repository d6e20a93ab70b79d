/**
 * `npm run console-cost`: measures the CPU that an open console page uses on the serving node and on the other nodes.
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { openBrowser } from '../harness/processes/browser.js';
import { cpuTimeUs } from '../harness/processes/cpu-time.js';
import { localNodes, startAll } from '../harness/processes/local-nodes.js';
import { freePorts } from '../harness/processes/ports.js';
import { removeDir } from '../harness/processes/remove-dir.js';
import { pause } from '../harness/processes/wait.js';
import { Shop } from '../harness/shop.js';

const READY_MS = 120_000;
/** Wait for the one-time work of starting a node or opening a view. */
const WARM_UP_MS = 10_000;
const CLOSED = 'closed';

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    nodes: { type: 'string', default: '3' },
    views: { type: 'string', default: 'cluster,load,top,queues,closed' },
  },
});
const ports = await Promise.all(
  Array.from({ length: Number(options.nodes) }, async () => {
    const [port, peerPort, consolePort] = await freePorts(3);
    return { port, peerPort, consolePort };
  }),
);
const dir = mkdtempSync(join(tmpdir(), 'cartwheel-console-'));
const nodes = localNodes(dir, ports, []);
const browser = await openBrowser();
try {
  await startAll(nodes, READY_MS);
  const shop = new Shop(ports[0].port);
  await shop.fill().finally(() => shop.close());
  await pause(6 * WARM_UP_MS);
  console.log('| view | % of a processor: the node that serves it | each other node |\n|---|---:|---:|');
  for (const view of options.views.split(',')) {
    const page = await browser.newPage();
    if (view !== CLOSED) await page.goto(`http://127.0.0.1:${ports[0].consolePort}/#view=${view}`);
    await pause(WARM_UP_MS);
    const [own, ...others] = await percentsOver(Number(options.seconds));
    const other = others.reduce((sum, percent) => sum + percent, 0) / others.length;
    console.log(`| ${view} | ${own.toFixed(2)} | ${other.toFixed(2)} |`);
    await page.close();
  }
} finally {
  await browser.close();
  await Promise.all(nodes.map((node) => node.kill()));
  removeDir(dir);
}

async function percentsOver(seconds: number): Promise<number[]> {
  const usNow = (): number[] => nodes.map(({ pid }) => cpuTimeUs([pid ?? 0]) ?? Number.NaN);
  const before = usNow();
  await pause(seconds * 1000);
  return usNow().map((us, node) => (us - before[node]) / seconds / 10_000);
}
