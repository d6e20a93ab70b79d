import test from 'ava';
import { ALL_OPTIONS, completeConfig, optionRow } from '../../../../server/config/config.js';
import { canonicalName } from '../../../../server/config/option-aliases.js';
import { helpText, optionTable } from '../../../../server/config/option-table.js';
import { OPTION_ROWS, propertyOf } from '../../../../server/config/options.js';
import { redisOption } from '../../../../server/config/redis-options.js';
import { Settings } from '../../../../server/config/settings.js';

function settingsOf(given: Readonly<Record<string, unknown>> = {}): Settings {
  return new Settings(completeConfig(given));
}

test('a mutable option changes immediately and notifies listeners', (t) => {
  const settings = settingsOf();
  const before = settings.config;
  const notified: number[] = [];
  settings.onChange((config) => notified.push(config.maxclients));
  t.is(settings.change([['MAXCLIENTS', '5']]), undefined);
  t.is(settings.config.maxclients, 5);
  t.is(before.maxclients, 10_000);
  t.true(Object.isFrozen(settings.config));
  t.deepEqual(notified, [5]);
});

test('a change of several options is atomic', (t) => {
  const settings = settingsOf();
  const refusal = settings.change([
    ['timeout', '10'],
    ['maxclients', '0'],
  ]);
  t.deepEqual(refusal, { name: 'maxclients', reason: 'argument must be between 1 and 1000000 inclusive' });
  t.is(settings.config.timeout, 0);
  t.deepEqual(
    settings.change([
      ['timeout', '1'],
      ['timeout', '2'],
    ]),
    { name: 'timeout', reason: 'duplicate parameter' },
  );
  t.is(settings.config.timeout, 0);
});

test('changes to immutable or unknown options are rejected', (t) => {
  const settings = settingsOf();
  t.deepEqual(settings.change([['partitions', '512']]), {
    name: 'partitions',
    reason: "can't set immutable config",
  });
  t.deepEqual(settings.change([['nonsense', '1']]), { name: 'nonsense' });
});

test('Redis options report their effective value and can be set', (t) => {
  const settings = settingsOf();
  const reported = (requested: string) => settings.shown((name) => name === requested);
  t.deepEqual(reported('notify-keyspace-events'), [['notify-keyspace-events', '']]);
  t.deepEqual(reported('appendonly'), [['appendonly', 'no']]);
  t.deepEqual(reported('dbfilename'), [['dbfilename', 'dump.rdb']]);
  t.deepEqual(reported('loadmodule'), []);
  t.is(settings.change([['Notify-Keyspace-Events', 'Ex']]), undefined);
  t.deepEqual(reported('notify-keyspace-events'), [['notify-keyspace-events', 'xE']]);
  t.deepEqual(
    settings.change([
      ['timeout', '1'],
      ['notify-keyspace-events', 'KEq'],
    ]),
    {
      name: 'notify-keyspace-events',
      reason: "Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.",
    },
  );
  t.is(settings.config.timeout, 0);
  const twice = [
    ['save', ''],
    ['save', ''],
  ] as const;
  t.deepEqual(settings.change(twice), { name: 'save', reason: 'duplicate parameter' });
});

test('notify-keyspace-events is normalised as in Redis', (t) => {
  const settings = settingsOf();
  const shown = (letters: string): string | undefined => {
    t.is(settings.change([['notify-keyspace-events', letters]]), undefined);
    return settings.shown((name) => name === 'notify-keyspace-events')[0]?.[1];
  };
  for (const [given, reported] of [
    ['KEA', 'AKE'],
    ['KEAm', 'AKEm'],
    ['KEg$lshzxetda', 'AKE'],
    ['KEg$lshzxetd', 'g$lshzxetdKE'],
    ['KEg$lshzxet', 'g$lshzxetKE'],
    ['gKd', 'gdK'],
    ['dmKEtn', 'tdnKEm'],
    ['A', 'A'],
    ['', ''],
  ] as const) {
    t.is(shown(given), reported);
  }
  // Redis 7.0 drops the `n` flag here, and also in CONFIG REWRITE.
  t.is(shown('KEAn'), 'AnKE');
});

test('Redis options without effect can be set and read back', (t) => {
  const settings = settingsOf();
  const reported = (requested: string) => settings.shown((name) => name === requested);
  const changes: readonly (readonly [string, string])[] = [
    ['appendonly', 'yes'],
    ['HZ', '50'],
    ['hash-max-listpack-entries', '512'],
    ['masterauth', 'sesame'],
  ];
  t.is(settings.change(changes), undefined);
  t.deepEqual(reported('appendonly'), [['appendonly', 'yes']]);
  t.deepEqual(reported('hz'), [['hz', '50']]);
  t.deepEqual(reported('masterauth'), [['masterauth', '********']]);
  t.deepEqual(settings.change([['io-threads', '4']]), { name: 'io-threads', reason: "can't set immutable config" });
});

test("changing one client class's output limits leaves the others unchanged", (t) => {
  const settings = settingsOf();
  t.is(settings.change([['client-output-buffer-limit', 'normal 4mb 0 0']]), undefined);
  t.is(settings.change([['client-output-buffer-limit', 'slave 1gb 0 0']]), undefined);
  t.deepEqual(
    settings.shown((name) => name === 'client-output-buffer-limit'),
    [['client-output-buffer-limit', 'normal 4194304 0 0 slave 0 0 0 pubsub 33554432 8388608 60']],
  );
});

test('a configured secret is masked', (t) => {
  const shown = (settings: Settings) => settings.shown((name) => name === 'cluster-secret');
  t.deepEqual(shown(settingsOf({ clusterSecret: 'a secret of mine' })), [['cluster-secret', '********']]);
  t.deepEqual(shown(settingsOf()), [['cluster-secret', '']]);
});

test('every displayed option value can be parsed again', (t) => {
  for (const [name, value] of settingsOf().shown(() => true)) {
    const type = optionRow(canonicalName(name))?.type ?? redisOption(canonicalName(name))?.type;
    t.true(type?.parse(value).ok, `${name} ${value}`);
  }
});

test('every option has a default that its own type accepts', (t) => {
  const names = new Set<string>();
  for (const row of ALL_OPTIONS) {
    t.false(names.has(row.name), row.name);
    names.add(row.name);
    t.deepEqual(row.type.parse(row.type.print(row.defaultValue)), { ok: true, value: row.defaultValue }, row.name);
    t.regex(row.name, /^[a-z]+(-[a-z][a-z\d]*)*$/);
    t.true(row.doc.endsWith('.') || row.doc.includes(': '), row.name);
  }
  t.is(propertyOf('client-query-buffer-limit'), 'clientQueryBufferLimit');
});

test('the option table and the help text list the options', (t) => {
  const table = optionTable();
  const help = helpText();
  for (const { name } of OPTION_ROWS) t.true(table.includes(`| \`${name}\` |`), name);
  t.true(table.includes('| `key-max-len` | 64kb | 1 to 64kb | yes |'));
  t.true(help.includes('--request-timeout-ms'));
});

test('the help text gives exact bounds, and names pages instead of printing Markdown links', (t) => {
  const help = helpText();
  t.regex(help, /--sentinel-port\n.* Sentinel clients.*\n.*\n +see server\/docs\/sentinel\.md\n/);
  t.regex(help, /--logfile\n.*\n +up to 4096 characters;/);
  t.false(help.includes(']('));
});

test('a guard can veto a change, which leaves all options unchanged', (t) => {
  const settings = settingsOf({});
  const requested: string[] = [];
  settings.addGuard((next, names) => {
    requested.push(`${names.join()} ${next.maxclients}`);
    return next.maxclients === 7 ? 'not seven' : undefined;
  });
  t.is(settings.change([['MaxClients', '8']]), undefined);
  t.deepEqual(
    settings.change([
      ['timeout', '1'],
      ['maxclients', '7'],
    ]),
    { name: 'timeout', reason: 'not seven' },
  );
  t.deepEqual(requested, ['maxclients 8', 'timeout,maxclients 7']);
  t.is(settings.config.maxclients, 8);
  t.is(settings.config.timeout, 0);
});
