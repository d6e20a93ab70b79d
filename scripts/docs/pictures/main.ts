/** `npm run pictures`: makes the manual's pictures of the console, from a real cluster. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '../../harness/processes/browser.js';
import { joiningNode, localNodes, type NodePorts, startAll } from '../../harness/processes/local-nodes.js';
import { portFault } from '../../harness/processes/ports.js';
import { removeFolder } from '../../harness/processes/remove-folder.js';
import { pause } from '../../harness/processes/wait.js';
import { Shop } from '../../harness/shop.js';

const PICTURES = fileURLToPath(new URL('../../../../server/docs/pictures', import.meta.url));
const READY_MS = 120_000;
/** So that the charts have some steps. */
const HISTORY_MS = 60_000;
const VIEWS = ['cluster', 'load', 'top', 'keys&key=cart:42', 'queues'];
const WIDTHS = [375, 820, 1280];

const { values: wishes } = parseArgs({
  options: {
    'base-port': { type: 'string', default: '7001' },
    /** A folder for pictures of each view, at three widths, light and dark. */
    all: { type: 'string' },
  },
});
const ports = [0, 1, 2, 3].map((index): NodePorts => {
  const port = Number(wishes['base-port']) + index;
  return { port, peerPort: port + 10_000, consolePort: port + 1000 };
});
for (const port of ports.flatMap(Object.values)) {
  if ((await portFault(port)) !== undefined) throw new Error(`Port ${port} is in use: choose others with --base-port`);
}

const folder = mkdtempSync(join(tmpdir(), 'cartwheel-pictures-'));
const founders = localNodes(folder, ports.slice(0, 3), []);
const fourth = joiningNode(folder, ports[3], ports.slice(0, 1), []);
const browser = await openBrowser();
let shop: Shop | undefined;
try {
  await startAll(founders, READY_MS);
  shop = new Shop(ports[0].port);
  await shop.fill();
  void shop.work();
  await pause(HISTORY_MS);
  const page = await pageOf(browser, 'cluster', 1100, 'light');
  await picture(page, 'All is well', 'well');
  void fourth.launch();
  await page
    .getByText(/[1-9]\d* of \d+ partitions/)
    .first()
    .waitFor();
  await page.locator('.beside').screenshot({ path: join(PICTURES, 'ring.png') });
  await page.getByText('No transfers').waitFor();
  await founders[2].kill();
  await picture(page, 'kept as hints', 'node-down');
  await page.goto(addressOf('keys&prefix=cart:&key=cart:42'));
  await picture(page, '2 siblings', 'siblings');
  if (wishes.all !== undefined) await pictureAll(wishes.all);
} finally {
  shop?.close();
  await browser.close();
  await Promise.all([...founders, fourth].map((node) => node.kill()));
  removeFolder(folder);
}

function addressOf(view: string): string {
  return `http://127.0.0.1:${ports[0].consolePort}/#view=${view}`;
}

async function pageOf(of: Browser, view: string, width: number, colorScheme: 'light' | 'dark'): Promise<Page> {
  const page = await of.newPage({ viewport: { width, height: 500 }, colorScheme });
  page.setDefaultTimeout(READY_MS);
  await page.goto(addressOf(view));
  return page;
}

/** Once the page shows `text`. */
async function picture(page: Page, text: string, name: string): Promise<void> {
  await page.getByText(text).waitFor();
  await page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage: true });
}

async function pictureAll(into: string): Promise<void> {
  for (const scheme of ['light', 'dark'] as const) {
    for (const width of WIDTHS) {
      const page = await pageOf(browser, 'cluster', width, scheme);
      for (const view of VIEWS) {
        await page.goto(addressOf(view));
        await page.locator(`nav [aria-current][href$=${view.split('&')[0]}]`).waitFor();
        await page
          .getByText(/Asking …|Counting …/)
          .first()
          .waitFor({ state: 'detached' });
        await page.screenshot({ path: join(into, `${view.split('&')[0]}-${width}-${scheme}.png`), fullPage: true });
      }
      await page.close();
    }
  }
}
