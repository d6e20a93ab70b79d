/**
 * Tests the shipped alert rules and dashboard with a real Prometheus that scrapes three nodes while a client writes.
 */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { infoFields, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from '../processes.js';
import { dashboardQuery, monitoringFile, Prometheus } from './prometheus.js';

const POLL_MS = 250;
const WRITE_PAUSE_MS = 20;
const FIRED = 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))';
const read = (name: string) => readFileSync(monitoringFile(name), 'utf8');

const consolePorts = await freePorts(3);
const cluster = await TestCluster.start({ argsOf: (index) => ['--console-port', `${consolePorts[index]}`] });
const { port } = cluster.node(0);
// Create the ACL user exactly as the manual describes.
const rights = /ACL SETUSER prometheus on '>secret' (.*)/.exec(read('../../../server/docs/monitoring.md'))?.[1] ?? '';
await sendCommand(port, 'ACL', 'SETUSER', 'prometheus', 'on', '>secret', ...rights.replaceAll("'", '').split(' '));
const prometheus = await Prometheus.launch(consolePorts, 'secret');

let isOver = false;
const writing = (async () => {
  for (let key = 0; !isOver; key++) {
    const { port: through } = cluster.node(key % 3);
    await sendCommand(through, 'SET', `key:${key % 100}`, 'value').catch(() => undefined);
    await pause(WRITE_PAUSE_MS);
  }
})();

test.after.always(async () => {
  isOver = true;
  await Promise.all([prometheus.close(), cluster.close(), writing]);
});

function until(query: string): Promise<void> {
  return waitUntil(query, READY_MS, async () => (await prometheus.query(query)).length > 0 || 'no result', POLL_MS);
}

interface Dashboard {
  readonly panels: readonly { readonly title: string; readonly targets?: readonly { readonly expr: string }[] }[];
  readonly annotations: { readonly list: readonly { readonly expr: string }[] };
}

test.serial('the rules and the dashboard name only metrics that exist', async (t) => {
  await t.throwsAsync(sendCommand(port, 'GET'));
  await until('count(cartwheel_disk_free_bytes) == 3');
  await until('redis_errors_total');
  const scraped = new Set((await prometheus.query('{job="cartwheel"}')).map(({ metric }) => metric.__name__));
  const texts = ['alerts.yml', 'grafana-dashboard.json', '../../../server/docs/monitoring.md'].map(read);
  const named = new Set(texts.join().match(/\b(?:cartwheel|redis)_\w+(?![\w*])/g));
  t.true(named.size > 40);
  // Expected exceptions: these nodes have no certificates or links, and the manual also mentions redis_exporter, a
  // histogram's base name and an omitted metric.
  const absent =
    /^redis_(?:exporter|commands_latencies_usec|config_io_threads)$|^cartwheel_site_|_certificate_expiry_timestamp_seconds$/;
  t.deepEqual(
    [...named].filter((name) => !scraped.has(name) && !absent.test(name)),
    [],
  );
});

test.serial('every dashboard query is valid and returns data', async (t) => {
  const { panels, annotations } = JSON.parse(read('grafana-dashboard.json')) as Dashboard;
  for (const { expr } of annotations.list) await prometheus.query(dashboardQuery(expr));
  for (const { title, targets = [] } of panels) {
    for (const query of targets.map(({ expr }) => dashboardQuery(expr))) {
      await prometheus.query(query);
      if (title !== 'Certificates') await until(query);
    }
  }
  t.deepEqual(
    await prometheus.query('redis_acl_access_denied_cmd_total > 0'),
    [],
    'the documented permissions are sufficient',
  );
});

test.serial('a rolling restart of real nodes fires no alert', async (t) => {
  for (const [index, consolePort] of consolePorts.entries()) {
    const up = `up{instance="127.0.0.1:${consolePort}"}`;
    await cluster.node(index).stop(READY_MS, () => undefined);
    await until(`${up} == 0`);
    await until('cartwheel_hints_pending > 0');
    await cluster.revive(index);
    await until(`${up} == 1`);
    await waitUntil('the node has caught up', READY_MS, async () => {
      const all = await Promise.all(cluster.ports.map((each) => infoFields(each, 'healing')));
      return all.every((info) => info.get('hints_pending') === '0' && info.get('catching_up') === '0') || 'not yet';
    });
  }
  await until('count_over_time(ALERTS{alertname="CartwheelNodeDown", alertstate="pending"}[1h])');
  t.deepEqual(await prometheus.query(FIRED), []);
});

test.serial('two dead nodes fire critical alerts, which resolve when the nodes restart', async (t) => {
  await Promise.all([cluster.node(1).kill(), cluster.node(2).kill()]);
  await until('ALERTS{alertname="CartwheelTwoNodesDown", alertstate="firing"}');
  await until('ALERTS{alertname="CartwheelQuorumFailures", alertstate="firing"}');
  const firing = (await prometheus.alerts()).filter(
    ({ state, labels }) => state === 'firing' && labels.severity === 'critical',
  );
  t.deepEqual(firing.map(({ annotations }) => annotations.summary).sort(), [
    `127.0.0.1:${consolePorts[0]} reaches too few nodes to write`,
    '2 nodes of cartwheel are down',
    'Too few replicas of cartwheel answer a write',
  ]);
  void cluster.node(1).launch();
  await cluster.revive(2);
  await until('absent(ALERTS{alertname=~"Cartwheel(TwoNodesDown|CannotWrite|NodeDown)"})');
});
