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

test('a mutable option changes at once and its listeners hear of it', (t) => {
  const settings = settingsOf();
  const before = settings.config;
  const heard: number[] = [];
  settings.onChange((config) => heard.push(config.maxclients));
  t.is(settings.change([['MAXCLIENTS', '5']]), undefined);
  t.is(settings.config.maxclients, 5);
  t.is(before.maxclients, 10_000);
  t.true(Object.isFrozen(settings.config));
  t.deepEqual(heard, [5]);
});

test('of several changes all take effect or none', (t) => {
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

test('options that only a start can set, and unknown ones, are refused', (t) => {
  const settings = settingsOf();
  t.deepEqual(settings.change([['partitions', '512']]), {
    name: 'partitions',
    reason: "can't set immutable config",
  });
  t.deepEqual(settings.change([['nonsense', '1']]), { name: 'nonsense' });
});

test('of options that only Redis has the value that holds here is told, and may be set', (t) => {
  const settings = settingsOf();
  const told = (asked: string) => settings.shown((name) => name === asked);
  t.deepEqual(told('notify-keyspace-events'), [['notify-keyspace-events', '']]);
  t.deepEqual(told('appendonly'), [['appendonly', 'no']]);
  t.deepEqual(told('dbfilename'), [['dbfilename', 'dump.rdb']]);
  t.deepEqual(told('loadmodule'), []);
  t.is(settings.change([['Notify-Keyspace-Events', 'Ex']]), undefined);
  t.deepEqual(told('notify-keyspace-events'), [['notify-keyspace-events', 'xE']]);
  t.deepEqual(
    settings.change([
      ['timeout', '1'],
      ['notify-keyspace-events', 'KEq'],
    ]),
    {
      name: 'notify-keyspace-events',
      reason: "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.",
    },
  );
  t.is(settings.config.timeout, 0);
  const twice = [
    ['save', ''],
    ['save', ''],
  ] as const;
  t.deepEqual(settings.change(twice), { name: 'save', reason: 'duplicate parameter' });
});

test('classes of events are shown as Redis shows them', (t) => {
  const settings = settingsOf();
  const shown = (letters: string): string | undefined => {
    t.is(settings.change([['notify-keyspace-events', letters]]), undefined);
    return settings.shown((name) => name === 'notify-keyspace-events')[0]?.[1];
  };
  for (const [given, told] of [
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
    t.is(shown(given), told);
  }
  // Redis 7.0 forgets the n here, also when it writes its file.
  t.is(shown('KEAn'), 'AnKE');
});

test('options of Redis without effect are taken as from a file, and told as they were set', (t) => {
  const settings = settingsOf();
  const told = (asked: string) => settings.shown((name) => name === asked);
  const changes: readonly (readonly [string, string])[] = [
    ['appendonly', 'yes'],
    ['HZ', '50'],
    ['hash-max-listpack-entries', '512'],
    ['masterauth', 'sesame'],
  ];
  t.is(settings.change(changes), undefined);
  t.deepEqual(told('appendonly'), [['appendonly', 'yes']]);
  t.deepEqual(told('hz'), [['hz', '50']]);
  t.deepEqual(told('masterauth'), [['masterauth', '********']]);
  t.deepEqual(settings.change([['io-threads', '4']]), { name: 'io-threads', reason: "can't set immutable config" });
});

test('the limits of one kind of clients change without those of the others', (t) => {
  const settings = settingsOf();
  t.is(settings.change([['client-output-buffer-limit', 'normal 4mb 0 0']]), undefined);
  t.is(settings.change([['client-output-buffer-limit', 'slave 1gb 0 0']]), undefined);
  t.deepEqual(
    settings.shown((name) => name === 'client-output-buffer-limit'),
    [['client-output-buffer-limit', 'normal 4194304 0 0 slave 0 0 0 pubsub 33554432 8388608 60']],
  );
});

test('a secret is never shown, only that there is one', (t) => {
  const shown = (settings: Settings) => settings.shown((name) => name === 'cluster-secret');
  t.deepEqual(shown(settingsOf({ clusterSecret: 'a secret of mine' })), [['cluster-secret', '********']]);
  t.deepEqual(shown(settingsOf()), [['cluster-secret', '']]);
});

test('what is shown of an option can be read again as the same value', (t) => {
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

test('the table of options has a line for each, and the help one for each that can be set', (t) => {
  const table = optionTable();
  const help = helpText();
  for (const { name } of OPTION_ROWS) t.true(table.includes(`| \`${name}\` |`), name);
  t.true(table.includes('| `key-max-len` | 64kb | 1 to 64kb | yes |'));
  t.true(help.includes('--request-timeout-ms'));
});

test('who guards the options can refuse a change, which then changes nothing', (t) => {
  const settings = settingsOf({});
  const asked: string[] = [];
  settings.addGuard((next, names) => {
    asked.push(`${names.join()} ${next.maxclients}`);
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
  t.deepEqual(asked, ['maxclients 8', 'timeout,maxclients 7']);
  t.is(settings.config.maxclients, 8);
  t.is(settings.config.timeout, 0);
});
