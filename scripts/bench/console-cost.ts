/** Measures the CPU time that an open console page takes on the serving node and on the other nodes. */

import { decimal, integer, oneOf, toggle } from '../harness/flags.js';
import { openBrowser } from '../harness/processes/browser.js';
import { cpuTimeUs } from '../harness/processes/cpu-time.js';
import { Cluster, whenReady } from '../harness/processes/launcher.js';
import { pause } from '../harness/processes/wait.js';
import { defineScript, progress } from '../harness/script.js';
import { Shop } from '../harness/shop.js';
import { textTable } from '../harness/text-table.js';

/** Wait for the one-time work of starting a node or opening a view. */
const WARM_UP_MS = 10_000;
const CLOSED = 'closed';

const VIEWS = ['cluster', 'load', 'top', 'queues', CLOSED];
const FLAGS = {
  seconds: decimal('measurement time per view', 0.1).or(60, 1),
  nodes: integer('the size of the cluster').or(3),
  views: oneOf('views to open, also sites and keys', [...VIEWS, 'sites', 'keys'])
    .list()
    .or(VIEWS),
  quick: toggle('smoke test: one second per view, without a warm-up'),
};

export const script = defineScript(FLAGS, async ({ seconds, nodes, views, quick }) => {
  const warmUpMs = quick ? 0 : WARM_UP_MS;
  const browser = await openBrowser();
  const cluster = await Cluster.start(nodes, [], { hasConsole: true });
  for (const node of cluster.nodes) await whenReady(node);
  const [{ port, consolePort }] = cluster.listeners;
  const shop = new Shop(port);
  await shop.fill().finally(() => shop.close());
  await pause(6 * warmUpMs);
  const rows: string[][] = [];
  for (const view of views) {
    progress(view);
    const page = await browser.newPage();
    if (view !== CLOSED) await page.goto(`http://127.0.0.1:${consolePort}/#view=${view}`);
    await pause(warmUpMs);
    const [own, ...others] = await percentsOver(cluster, seconds);
    const other = others.reduce((sum, percent) => sum + percent, 0) / others.length;
    rows.push([view, own.toFixed(2), nodes > 1 ? other.toFixed(2) : '']);
    await page.close();
  }
  await browser.close();
  console.log(textTable(['percent of a core', 'the serving node', 'each other node'], rows));
});

async function percentsOver({ nodes }: Cluster, seconds: number): Promise<number[]> {
  const usNow = (): number[] => nodes.map(({ pid }) => cpuTimeUs([pid ?? 0]) ?? Number.NaN);
  const before = usNow();
  await pause(seconds * 1000);
  return usNow().map((us, node) => (us - before[node]) / seconds / 10_000);
}
