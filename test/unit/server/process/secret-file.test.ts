import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { completeConfig } from '../../../../server/config/config.js';
import { clusterSecrets, linkSecrets } from '../../../../server/process/secret-file.js';
import { RecordingLog } from '../../cluster/storage/disk/manual-world.js';

const [OLD, NEW] = ['the old secret of this test', 'the newer secret of this test'];

test('both kinds of secret follow their file, unless it has become invalid', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  const [path, log] = [join(dir, 'secret'), new RecordingLog()];
  writeFileSync(path, OLD);
  const both = [
    linkSecrets(path, log),
    clusterSecrets({ ...completeConfig({}), clusterSecret: OLD, clusterSecretFile: path }, log),
  ];
  for (const invalid of ['', `${OLD}\nshort`, `${NEW}\n`.repeat(3), undefined]) {
    if (invalid === undefined) rmSync(path);
    else writeFileSync(path, invalid);
    for (const secrets of both) t.deepEqual(secrets(), [OLD]);
  }
  writeFileSync(path, `${OLD}\r\n${NEW}\r\n`);
  for (const secrets of both) t.deepEqual(secrets().slice(0, 2), [OLD, NEW]);
  writeFileSync(path, NEW);
  for (const secrets of both) t.deepEqual(secrets(), [NEW]);
  const errors = log.errors();
  rmSync(path);
  symlinkSync('/dev/null', path);
  for (const secrets of both) t.deepEqual(secrets(), [NEW]);
  t.deepEqual(log.errors(), errors, 'a device or pipe is not read again');
});

test('a cluster secret of several lines stays valid as a whole, and a short line or a comment is no secret', (t) => {
  const secretsOf = (clusterSecret: string): readonly string[] =>
    clusterSecrets(completeConfig({ clusterSecret }), new RecordingLog())();
  t.deepEqual(secretsOf(`${OLD}\n${NEW}`), [OLD, NEW, `${OLD}\n${NEW}`]);
  t.deepEqual(secretsOf(`${OLD}\nQ==`), [`${OLD}\nQ==`, `${OLD}Q==`]);
  t.deepEqual(secretsOf(`# ${NEW}\n${OLD}`), [OLD, `# ${NEW}\n${OLD}`]);
  t.true(secretsOf(`${OLD}\n${OLD}\n${NEW}`).includes(`${OLD}\n${OLD}`));
});
