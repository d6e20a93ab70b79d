import test from 'ava';
import { readLinkOptions } from '../../../../server/cli/link-options.js';
import { isHealthy, reportLines } from '../../../../server/cli/link-screen.js';
import type { LinkReport } from '../../../../server/commands/dynamo/dynamo-link.js';

const OUTAGE_MS = 31 * 3_600_000;
const COUNTS = { dirtyPartitions: 0, logBytes: 0, rowsSent: 0, bytesSent: 0, rowsRefused: 0, rowsReceived: 0 };
const LIVE = {
  ...COUNTS,
  name: 'nyc',
  state: 'live',
  lagOutMs: 130,
  lagInMs: 140,
  verifiedAgoMs: 240_000,
  skewMs: 0,
  delaysUpgrade: false,
} as const;
const HEALTHY: LinkReport = {
  name: 'fra',
  number: 0,
  logBytesMax: 1,
  retainedBytes: 1.2e9,
  retainBytesMax: 50e9,
  silentNodes: [],
  homes: [{ prefix: 'jobs:', site: 'fra', isMoving: false }],
  removedBy: [],
  lostLinks: [],
  links: [LIVE],
};

test('link status shows the links, the homes and the reason for an outage', (t) => {
  const times = { lagOutMs: OUTAGE_MS, lagInMs: OUTAGE_MS, verifiedAgoMs: undefined };
  t.deepEqual(
    reportLines({
      ...HEALTHY,
      links: [LIVE, { ...LIVE, ...times, name: 'sin', state: 'down', reason: 'no response' }],
    }),
    [
      'SITE  STATE  LAG-OUT  LAG-IN  VERIFIED  RETAINED',
      'nyc   live   130ms    140ms   4m ago    0',
      'sin   down   31h      31h     -         1.2GB/50.0GB',
      '',
      'PREFIX  HOME',
      'jobs:   fra',
      '',
      'sin: no response',
    ],
  );
});

test('each warning of link status makes the site unhealthy', (t) => {
  const cases: [Partial<LinkReport>, RegExp][] = [
    [{ links: [{ ...LIVE, skewMs: -5000 }] }, /clock of nyc differs by 5s/],
    [{ links: [{ ...LIVE, delaysUpgrade: true }] }, /nyc has not finished its upgrade/],
    [{ silentNodes: ['127.0.0.1:7003'] }, /7003 is silent/],
    [{ links: [], lostLinks: [{ site: 'sin', knownAs: 'fra' }] }, /link remove fra --lost` at sin/],
    [{ removedBy: ['sin'] }, /sin has removed this site/],
    [{ homes: [{ prefix: '', site: 'nyc', isMoving: true }] }, /"" is read-only here/],
    [{ homes: [{ prefix: 'a:', site: 'sin', isMoving: false }] }, /a: is read-only here/],
    [{ retainedBytes: 30e9 }, /link-retain-bytes/],
  ];
  t.true(isHealthy(HEALTHY));
  for (const [change, warning] of cases) {
    t.regex(reportLines({ ...HEALTHY, ...change }).join('\n'), warning);
    t.false(isHealthy({ ...HEALTHY, ...change }));
  }
});

test('cartwheel link explains a wrong command line', (t) => {
  const errors = {
    'add --help': '',
    list: 'expected add, status, home or remove',
    add: 'add takes HOST:PORT',
    'home jobs:': 'home takes PREFIX and SITE',
    'home jobs: fra --clear': 'home takes PREFIX',
    'remove fra --force': '--force does not apply to remove',
  };
  for (const [line, error] of Object.entries(errors)) t.is(readLinkOptions(line.split(' '), {}), error);
});
