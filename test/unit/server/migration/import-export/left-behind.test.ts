/** `import`, `follow` and `verify` name the data of modules that they leave behind. The sources are synthetic. */
import { writeFileSync } from 'node:fs';
import anyTest from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, bulks } from '../../commands/live-server.js';
import { cartwheel, startFixture } from './fixture.js';
import { fileWith, masterReplies, moduleData, moduleValue, startSource, text } from './module-data.js';

const test = anyTest.serial;
const DEADLINE_MS = 60_000;
const CUCKOO_KEY = [7, ...text('seen'), ...moduleValue('MBbloomCF', [1])];

test('import names the data of modules, and fails unless it is skipped', async (t) => {
  const { file, port, ask } = await startFixture(t);
  writeFileSync(
    file,
    fileWith([moduleData('ft_index0', [0]), moduleData('scdtype00', [0]), moduleData('Vk-Search', [9, 0])].flat()),
  );
  const unused = await cartwheel('import', file, '-p', port);
  t.is(unused.code, 0);
  t.notRegex(unused.text, /left behind/);
  for (const [entry, says] of [
    [moduleData('ft_index0', [3, 'books\0']), /left behind: search indexes of RediSearch: "books" and 2 more/],
    [moduleData('Vk-Search', [9, 1, 'section']), /left behind: search indexes of valkey-search/],
    [moduleData('scdtype00', [1, 'words']), /left behind: data of the module type scdtype00/],
    [CUCKOO_KEY, /"seen": its type is MBbloomCF/],
  ] as const) {
    writeFileSync(file, fileWith(entry));
    for (const flags of [[], ['--skip-modules']]) {
      const run = await cartwheel('import', file, '-p', port, ...flags);
      t.is(run.code, 1 - flags.length);
      t.regex(run.text, says);
    }
  }
  t.is(await ask('GET', 'k'), 'v');
});

test('verify names search indexes and module values, even if the user may not list the indexes', async (t) => {
  const { port } = await startFixture(t);
  const INFO = bulk('db0:keys=1\r\nsearch_number_of_indexes:1\r\n');
  const keys = { SCAN: `*2\r\n${bulk('0')}${bulks('seen')}`, TYPE: '+MBbloomCF\r\n', PEXPIRETIME: ':-1\r\n' };
  for (const [list, says] of [
    [bulks('books'), /search index "books"/],
    ['-NOPERM no\r\n', /search indexes that FT._LIST did not name: 1/],
  ] as const) {
    const url = await startSource(t, { INFO, ...keys, FUNCTION: '*0\r\n', 'FT._LIST': list });
    for (const flags of [[], ['--skip-modules']]) {
      const run = await cartwheel('verify', url, '-p', port, '--recheck-delay-ms', 0, ...flags);
      t.is(run.code, 1 - flags.length, run.text);
      t.regex(run.text, says);
      t.regex(run.text, /db 0 "seen"/);
    }
  }
});

for (const flags of [[], ['--skip-modules']]) {
  test(`follow names what the snapshot, the stream and FT._LIST show ${flags}`, async (t) => {
    const { port, ask } = await startFixture(t);
    const entries = [
      moduleData('ft_index0', [1, 'books\0']),
      moduleData('scdtype00', [1]),
      flags.length > 0 ? CUCKOO_KEY : [],
    ];
    const commands = [
      'FT.CREATE new',
      'FT._CREATEIFNX brief',
      'FT._DROPINDEXIFX brief',
      'FT.DICTADD words a',
      'SET last 1',
    ];
    const url = await startSource(t, {
      ...masterReplies(fileWith(entries.flat()), commands),
      'FT._LIST': bulks('books'),
    });
    const running = cartwheel('follow', url, '-p', port, ...flags);
    await waitUntil('the stream is applied', DEADLINE_MS, async () => (await ask('GET', 'last')) === '1' || 'not yet');
    process.emit('SIGINT', 'SIGINT');
    const { code, text: output } = await running;
    t.is(code, 1 - flags.length, output);
    t.deepEqual(output.match(/(?<=^left behind: ).*/gm)?.sort(), [
      'data of the module type scdtype00',
      'search index "books"',
      'search index "new": No schema found',
      'the effect of FT.DICTADD',
      ...flags.map(() => 'the module value "seen" in database 0'),
    ]);
  });
}
