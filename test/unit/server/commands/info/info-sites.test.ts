/** `INFO sites`, and the metrics and status that are derived from it. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import type { LinkStatus } from '../../../../../cluster/sites/status.js';
import { sendCommand } from '../../../../../scripts/harness/processes/send-command.js';
import { screenLines } from '../../../../../server/cli/status-screen.js';
import { siteFields } from '../../../../../server/commands/info/info-sites.js';
import { SITE_ROWS } from '../../../../../server/monitoring/metrics/cartwheel-metrics.js';
import { metricsText } from '../../../../../server/monitoring/metrics/metrics.js';
import { statusOf } from '../../../../../server/monitoring/status/cluster-status.js';
import { gatherStatus } from '../../../../../server/monitoring/status/gather.js';
import { monitoringFile } from '../../../../integration/monitoring/prometheus.js';
import { readSamples } from '../../../../integration/monitoring/samples.js';
import { retryOnTimeout } from '../../../../retry-on-timeout.js';
import { responseFrom } from '../../monitoring/status/fixtures.js';
import { LiveServer } from '../live-server.js';

const LINK: LinkStatus = {
  name: 'fra',
  state: 'live',
  lagOutMs: 130,
  lagInMs: 0,
  verifiedAgoMs: 4000,
  skewMs: -3,
  dirtyPartitions: 1,
  delaysUpgrade: false,
  logBytes: 2,
  rowsSent: 3,
  bytesSent: 4,
  rowsRefused: 5,
  rowsReceived: 6,
};
const SITE = {
  name: 'nyc',
  number: 1,
  logBytesMax: 64,
  retainedBytes: 50,
  retainBytesMax: 100,
  silentNodes: ['a', 'b'],
  homes: [{ prefix: 'a,site=%41:', site: 'fra', isMoving: true }],
  removedBy: [],
  lostLinks: [],
};

async function reported(link: Partial<LinkStatus>, site = SITE) {
  const lines = siteFields(site, [{ ...LINK, ...link }]).map((field) => field.join(':'));
  const text = await metricsText(async (command) => (command === 'INFO' ? lines.join('\r\n') : undefined), 0);
  const status = statusOf('10.0.0.1:7001', responseFrom(1, lines), new Map(), new Date(0));
  return { info: lines.join('\n'), text, status, ...readSamples(text) };
}

test('an unknown lag is a word in INFO, infinite in the metrics and null in the status', async (t) => {
  const { info, text, status } = await reported({
    state: 'catching-up',
    lagOutMs: undefined,
    verifiedAgoMs: undefined,
  });
  t.regex(info, /lag_out_ms=unknown,lag_in_ms=0,verified_ms_ago=unknown/);
  t.regex(text, /direction="out"\} \+Inf\n.*direction="in"\} 0\n/);
  t.regex(text, /verified_age_seconds\{remote_site="fra"\} \+Inf\n/);
  t.like(status.site?.links[0], { lagOutMs: null, lagInMs: 0, verifiedAgoMs: null });
  t.true(screenLines(status).includes('  fra: catching-up, lag out unknown, in 0 ms'));
});

test('a linked node exports every site metric that the rules, the dashboard and the manual name', async (t) => {
  const { types, values } = await reported({});
  const files = ['alerts.yml', 'grafana-dashboard.json', '../../../server/docs/monitoring.md'];
  const texts = [JSON.stringify(SITE_ROWS), ...files.map((name) => readFileSync(monitoringFile(name), 'utf8'))];
  t.deepEqual(
    texts
      .join()
      .match(/cartwheel_site_\w+/g)
      ?.filter((name) => !types.has(name)),
    [],
  );
  t.is(values.get('cartwheel_site_lag_seconds{direction="out",remote_site="fra"}'), 0.13);
  t.is(values.get('cartwheel_site_silent_nodes'), 2);
});

test('a link that is down or refused is a fault, and so is high retention', async (t) => {
  for (const [state, up] of [
    ['live', 1],
    ['catching-up', 1],
    ['down', 0],
    ['refused', 0],
  ] as const) {
    const { status, values } = await reported({ state });
    t.deepEqual(status.faults, up ? [] : [`the link to site fra is ${state}`]);
    t.is(values.get('cartwheel_site_link_up{remote_site="fra"}'), up);
    t.is(values.get(`cartwheel_site_link_state{remote_site="fra",state="${state}"}`), 1);
  }
  t.regex((await reported({}, { ...SITE, retainedBytes: 51 })).status.faults.join(), /link-retain-bytes/);
});

test('a lost link is a fault of a site without links', (t) => {
  const lines = siteFields({ ...SITE, lostLinks: [{ site: 'fra', knownAs: 'nyc' }] }, []).map((field) =>
    field.join(':'),
  );
  const { faults } = statusOf('10.0.0.1:7001', responseFrom(1, lines), new Map(), new Date(0));
  t.regex(faults.join(), /^site fra keeps dialling this cluster as its linked site nyc/);
});

test('separators in a reason or a home prefix do not corrupt INFO sites', async (t) => {
  const { site } = (await reported({ state: 'refused', reason: 'a,state=live\r\nsite_name:x' })).status;
  t.like(site, { name: 'nyc', homes: SITE.homes, links: [{ state: 'refused', reason: 'a;state=live  site_name:x' }] });
});

test('a node without links mentions sites only when asked', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const run = (...args: string[]): Promise<unknown> => sendCommand(live.port, ...args);
  t.notRegex(String(await run('INFO', 'everything')), /^# Sites|^site_|link=/m);
  t.notRegex(await metricsText(run, 0), /cartwheel_site/);
  t.notRegex(JSON.stringify(await retryOnTimeout(() => gatherStatus('127.0.0.1', live.port))), /"site"|isLocal/);
  t.regex(String(await run('INFO', 'sites')), /^# Sites/);
});
