/** `npm run pictures`: takes the manual's console screenshots, using a real cluster. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '../../harness/processes/browser.js';
import { exitIfHelp } from '../../harness/processes/command-line.js';
import { joiningNode, localNodes, type NodePorts, startAll } from '../../harness/processes/local-nodes.js';
import { listenError } from '../../harness/processes/ports.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { Shop } from '../../harness/shop.js';

const PICTURES = fileURLToPath(new URL('../../../../server/docs/pictures', import.meta.url));
const READY_MS = 120_000;
/** How long to run traffic first, so that the charts have several data points. */
const HISTORY_MS = 60_000;
/** Long, so that a busy machine does not make the nodes appear to be down. */
const TIMEOUTS = ['--request-timeout-ms', '10000', '--peer-timeout-ms', '8000'];
const VIEWS = ['cluster', 'load', 'top', 'keys&key=cart:42', 'queues'];
/** The table of nodes fits, even with a node that is down. */
const MANUAL_WIDTH = 1160;
const WIDTHS = [375, 820, 1280];

await exitIfHelp(`Usage: npm run pictures -- [--base-port PORT] [--all DIRECTORY]
  --base-port PORT   the first node's client port (7001)
  --all DIRECTORY    also saves every view there, at three widths, in light and dark mode`);
const { values: options } = parseArgs({
  options: {
    'base-port': { type: 'string', default: '7001' },
    all: { type: 'string' },
  },
});
const ports = [0, 1, 2, 3].map((index): NodePorts => {
  const port = Number(options['base-port']) + index;
  return { port, peerPort: port + 10_000, consolePort: port + 1000 };
});
for (const port of ports.flatMap(Object.values)) {
  if ((await listenError(port)) !== undefined)
    throw new Error(`Port ${port} is in use: choose others with --base-port`);
}

const dir = mkdtempSync(join(tmpdir(), 'cartwheel-pictures-'));
const founders = localNodes(dir, ports.slice(0, 3), TIMEOUTS);
const fourth = joiningNode(dir, ports[3], ports.slice(0, 1), TIMEOUTS);
const browser = await openBrowser();
let shop: Shop | undefined;
try {
  await startAll(founders, READY_MS);
  shop = new Shop(ports[0].port);
  await shop.fill();
  void shop.work();
  await pause(HISTORY_MS);
  const page = await openPage(browser, 'cluster', MANUAL_WIDTH, 'light');
  await screenshot(page, 'Cluster is healthy', 'well');
  void fourth.launch();
  await page
    .getByText(/[1-9]\d* of \d+ partitions/)
    .first()
    .waitFor();
  await page.locator('.beside').screenshot({ path: join(PICTURES, 'ring.png') });
  // The text is longer until the founders have released the partitions that have moved.
  await page.getByText('Placement: neighbours.').waitFor();
  await founders[2].kill();
  await screenshot(page, 'kept as hints', 'node-down');
  await page.goto(addressOf('keys&type=siblings&key=cart:42'));
  await page.locator('.key-list a').first().waitFor();
  await screenshot(page, 'Replace 2 siblings', 'siblings');
  await screenshotConflict(page);
  if (options.all !== undefined) await screenshotAll(options.all);
} finally {
  shop?.close();
  await browser.close();
  await Promise.all([...founders, fourth].map((node) => node.kill()));
  removeDir(dir);
}

function addressOf(view: string): string {
  return `http://127.0.0.1:${ports[0].consolePort}/#view=${view}`;
}

async function openPage(of: Browser, view: string, width: number, colorScheme: 'light' | 'dark'): Promise<Page> {
  const page = await of.newPage({ viewport: { width, height: 500 }, colorScheme });
  page.setDefaultTimeout(READY_MS);
  await page.goto(addressOf(view));
  return page;
}

/** Takes a screenshot once the page shows `text`. */
async function screenshot(page: Page, text: string, name: string): Promise<void> {
  await page.getByText(text).waitFor();
  await page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage: true });
}

async function screenshotConflict(page: Page): Promise<void> {
  const setEmail = (email: string) => sendCommand(ports[0].port, 'HSET', 'customer:7', 'name', 'Ada', 'email', email);
  await setEmail('ada@example.con');
  await page.goto(addressOf('keys&pattern=customer:*&key=customer:7'));
  await page.getByRole('button', { name: 'Edit email' }).click();
  await page.getByLabel('Value', { exact: true }).fill('ada@example.com');
  await setEmail('lovelace@example.org');
  await page.setViewportSize({ width: MANUAL_WIDTH, height: 600 });
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Save anyway').waitFor();
  await page.screenshot({ path: join(PICTURES, 'conflict.png') });
}

async function screenshotAll(outDir: string): Promise<void> {
  for (const scheme of ['light', 'dark'] as const) {
    for (const width of WIDTHS) {
      const page = await openPage(browser, 'cluster', width, scheme);
      for (const view of VIEWS) {
        await page.goto(addressOf(view));
        await page.locator(`nav [aria-current][href$=${view.split('&')[0]}]`).waitFor();
        await page
          .getByText(/Loading …|Counting …/)
          .first()
          .waitFor({ state: 'detached' });
        await page.screenshot({ path: join(outDir, `${view.split('&')[0]}-${width}-${scheme}.png`), fullPage: true });
      }
      await page.close();
    }
  }
}
