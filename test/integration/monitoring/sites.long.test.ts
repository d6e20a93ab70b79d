/** What INFO, /metrics, Prometheus and the console report about a real link. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { openBrowser } from '../../../scripts/harness/processes/browser.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import {
  RemoteSite,
  verifyProxied,
  waitUntilLive,
  whileDropping,
} from '../../../scripts/harness/processes/remote-site.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { openTab, waitForCard, waitForVerdict } from '../console/console-fixtures.js';
import { LONG_TIMEOUTS, READY_MS, runProgram, temporaryDir } from '../processes.js';
import { dashboardQuery, monitoringFile, Prometheus } from './prometheus.js';
import { readSamples } from './samples.js';

/** The cluster's clock may differ from the machine's by half a second. */
const CLOCK_TOLERANCE_MS = 500;
/** Longer than a node keeps a silent connection. */
const SILENCE_MS = 8000;

const dir = temporaryDir();
const [consolePort] = await freePorts(1);
const address = `http://127.0.0.1:${consolePort}`;
const args = [...LONG_TIMEOUTS, '--keyspace', 'tmp: link=no'];
const sites = await Promise.all([
  RemoteSite.start(dir, 'nyc', { nodeCount: 1, args: [...args, '--console-port', `${consolePort}`] }),
  RemoteSite.start(dir, 'fra', { nodeCount: 1, args }),
]);
const [nyc, fra] = sites;
const [port] = nyc.ports;
await sendCommand(port, 'ACL', 'SETUSER', 'prometheus', 'on', '>secret', '+info');
const prometheus = await Prometheus.launch([consolePort], 'secret');

test.before(() => fra.linkTo(nyc));
test.after.always(async () => {
  await Promise.all([prometheus.close(), nyc.stop(), fra.stop()]);
  removeDir(dir);
});

async function scrape(): Promise<string> {
  return (await fetch(`${address}/metrics`)).text();
}

/** Both directions, from INFO at both sites and from /metrics. */
async function lagsMs(): Promise<number[]> {
  const links = [...(await nyc.links()), ...(await fra.links())];
  const { values } = readSamples(await scrape());
  return [
    ...links.flatMap(({ lagOutMs, lagInMs }) => [lagOutMs ?? Number.NaN, lagInMs ?? Number.NaN]),
    ...['out', 'in'].map(
      (to) => 1000 * Number(values.get(`cartwheel_site_lag_seconds{direction="${to}",remote_site="fra"}`)),
    ),
  ];
}

function until(query: string): Promise<void> {
  return waitUntil(query, READY_MS, async () => (await prometheus.query(query)).length > 0 || 'no result');
}

test.serial('lag grows in INFO and /metrics while an idle link silently drops packets, and recovers', async (t) => {
  await verifyProxied([...nyc.proxies, ...fra.proxies]);
  await whileDropping(sites, async () => {
    const startMs = performance.now();
    await waitUntil('the lag has grown', READY_MS, async () => {
      const silentMs = performance.now() - startMs;
      const lags = await lagsMs();
      t.true(
        lags.every((ms) => Number.isFinite(ms) && ms >= silentMs - CLOCK_TOLERANCE_MS),
        `${lags} after ${silentMs} ms`,
      );
      return silentMs > SILENCE_MS || 'not yet';
    });
    await sendCommand(port, 'SET', 'missed', 'value');
    await until('ALERTS{alertname="CartwheelSiteLinkDown", remote_site="fra"}');
    t.is(await sendCommand(fra.ports[0], 'GET', 'missed'), null);
  });
  const resumedMs = performance.now();
  await waitUntil('the lag no longer reaches back to the outage', READY_MS, async () => {
    const sinceMs = performance.now() - resumedMs - CLOCK_TOLERANCE_MS;
    const lags = await lagsMs();
    return lags.every((ms) => ms < sinceMs) || `the lags are ${lags}`;
  });
  t.is(await sendCommand(fra.ports[0], 'GET', 'missed'), 'value');
  await waitUntilLive(sites, READY_MS);
  await until('absent(ALERTS{alertname=~"CartwheelSite.*"})');
});

test.serial(
  "promtool accepts the site metrics, and every query of the dashboard's Sites row returns data",
  async (t) => {
    const { output, errorOutput } = await runProgram('promtool', ['check', 'metrics'], await scrape());
    t.notRegex(output + errorOutput, /cartwheel_|parsing error/);
    const { panels } = JSON.parse(readFileSync(monitoringFile('grafana-dashboard.json'), 'utf8')) as {
      panels: { panels?: { targets: { expr: string }[] }[] }[];
    };
    const targets = panels.flatMap((row) => row.panels ?? []).flatMap((panel) => panel.targets);
    t.true(targets.length > 0);
    for (const { expr } of targets) await until(dashboardQuery(expr));
  },
);

test.serial('the console shows local keyspaces, the mesh and the homes, until the link is removed', async (t) => {
  const browser = await openBrowser();
  t.teardown(() => browser.close());
  const page = await openTab(t, browser);
  await page.goto(address);
  await waitForCard(page, 'Keyspaces', 'tmp:link=no');
  t.regex(await infoField(port, 'dynamo', 'keyspace_tmp%3A'), /,link=no$/);
  await sendCommand(port, 'DYNAMO', 'LINK', 'HOME', '<b>jobs:', 'fra', 'FORCE');
  await page.getByRole('link', { name: 'Sites' }).click();
  await waitForCard(page, 'Mesh', /liveout \d+ m?s · in \d+ m?sfra/);
  await waitForCard(page, 'Homes', '<b>jobs:fra');
  await sendCommand(port, 'DYNAMO', 'LINK', 'HOME', '<b>jobs:', 'nyc', 'FORCE');
  await fra.stop();
  await waitForVerdict(page, 'the link to site fra is down');
  await waitForCard(page, 'Links', 'fradown');
  await sendCommand(port, 'DYNAMO', 'LINK', 'REMOVE', 'fra', 'LOST');
  await waitForVerdict(page, 'Cluster is healthy');
  t.is(await page.getByRole('link', { name: 'Sites' }).count(), 0);
  await until('ALERTS{alertname="CartwheelSiteLinkRemoved", remote_site="fra"}');
});
