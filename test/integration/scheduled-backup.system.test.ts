/** `cartwheel backup --into`, with a directory, with rclone, and with a mock of rclone that can fail. */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { shell } from './cartwheel-shell.js';
import { TestCluster } from './processes.js';
import { valuesOf } from './service-unit.js';

const RULES = /ACL SETUSER backup on '>secret' (.*)/.exec(readFileSync('server/docs/backup.md', 'utf8'))?.[1] ?? '';
/**
 * `UPLOAD` replaces the upload of standard input to the file `$3`. Call number `STEP` runs `BEFORE` and `AFTER` around
 * its work.
 */
const RCLONE = `#!/bin/bash -e
set -- "\${@#remote:}"
echo "$1" >> calls
at_step() { [ "$(wc -l < calls)" != "$STEP" ] || eval "$1"; }
at_step "$BEFORE"
case $1 in
  rcat) eval "\${UPLOAD:-cat > \\$3}" ;;
  moveto) mv "$3" "$4" ;;
  cat) cat "$3" ;;
  lsf) ls "$3" ;;
  deletefile) rm "$3" ;;
esac
at_step "$AFTER"`;

const cluster = await TestCluster.start({ nodeCount: 2 });
const [port = 0, otherPort = 0] = cluster.ports;
mkdirSync(join(cluster.dir, 'bin'));
writeFileSync(join(cluster.dir, 'bin/rclone'), RCLONE, { mode: 0o755 });
await sendCommand(port, 'ACL', 'SETUSER', 'backup', 'on', '>secret', ...RULES.replaceAll("'", '').split(' '));
await sendCommand(port, 'SET', 'key', 'value');
await shell(cluster.dir, `cartwheel backup old.rdb -p ${port}`);
test.after.always(() => cluster.close());
test.beforeEach(() => sendCommand(port, 'DYNAMO', 'BACKUP', 'RESET'));

const newDir = () => mkdtempSync(join(cluster.dir, 'backups-'));
const filesIn = (dir: string) => readdirSync(dir).sort();
const lastS = async (event: string) => Number(await infoField(otherPort, 'persistence', `backup_last_${event}_time`));

/** Runs the command line of the systemd service. */
function backUp(place: string, keep: number, variables = '') {
  const [command = ''] = valuesOf('ExecStart', 'cartwheel-backup.service');
  return shell(
    cluster.dir,
    `export PATH=$PWD/bin:$PATH REDISCLI_AUTH=secret BACKUP_OPTIONS='--user backup -p ${port}' ${variables}
    : > calls
    BACKUP_INTO=${place} BACKUP_KEEP=${keep}
    ${command.replace('/usr/bin/env ', '')}`,
  );
}

for (const [kind, prefix] of [
  ['a directory', ''],
  ['a remote', 'remote:'],
]) {
  test.serial(`${kind} keeps the newest complete backups, and a truncated one does not count`, async (t) => {
    const dir = newDir();
    for (let run = 0; run < 3; run++) t.like(await backUp(prefix + dir, 3), { code: 0, errorOutput: '' });
    const [, second = '', third = ''] = filesIn(dir);
    truncateSync(join(dir, third), 30);
    const { code, output, errorOutput } = await backUp(prefix + dir, 2);
    t.is(code, 0);
    t.is(errorOutput, `cartwheel backup: ${third} is damaged, and does not count for --keep\n`);
    const newest = /read back: (.*)/.exec(output)?.[1];
    t.deepEqual(filesIn(dir), [second, third, newest]);
    t.like(await shell(dir, `cartwheel restore ${newest} --check`), {
      code: 0,
      output: 'function libraries: 0\nkeys: 1\n',
    });
  });
}

for (const [what, upload, message] of [
  ['fails after the last byte', 'cat > $3; exit 5', /rclone rcat failed with exit code 5/],
  ['fails at once', 'exit 5', /rclone rcat failed with exit code 5/],
  ['silently loses the last byte', 'head -c -1 > $3', /was damaged when it was read back/],
  ['silently changes a value', 'LC_ALL=C sed s/value/walue/ > $3', /was damaged when it was read back/],
] as const) {
  test.serial(`an upload that ${what} is not recorded as complete, and deletes no backup`, async (t) => {
    const dir = newDir();
    const old = 'cartwheel-20200101T000000.000Z.rdb';
    writeFileSync(join(dir, old), '');
    const { code, errorOutput } = await backUp(`remote:${dir}`, 1, `UPLOAD='${upload}'`);
    t.is(code, 1);
    t.regex(errorOutput, message);
    t.deepEqual(
      filesIn(dir).filter((name) => name.endsWith('.rdb')),
      [old],
    );
    t.deepEqual([(await lastS('started')) > 0, await lastS('completed')], [true, 0]);
  });
}

const OLD = [1, 2, 3, 4].map((day) => `cartwheel-2020010${day}T000000.000Z.rdb`);

function dirWithOldBackups(): string {
  const dir = newDir();
  for (const name of OLD) copyFileSync(join(cluster.dir, 'old.rdb'), join(dir, name));
  return dir;
}

for (const [what, fault] of [
  ['fails', "BEFORE='exit 5'"],
  ['fails after its work', "AFTER='exit 5'"],
  ['does nothing', "BEFORE='exit 0'"],
  ['prints more', "AFTER='echo more'"],
  ['meets SIGTERM', "AFTER='kill $PPID'"],
]) {
  test.serial(`whichever step ${what}, only a run that exits with 0 deletes backups, and leaves enough`, async (t) => {
    const steps = ['rcat', 'moveto', 'cat', 'lsf', 'cat', 'deletefile', 'deletefile', 'deletefile'];
    for (const [at, step] of steps.entries()) {
      const dir = dirWithOldBackups();
      const { code } = await backUp(`remote:${dir}`, 2, `STEP=${at + 1} ${fault}`);
      t.is(readFileSync(join(cluster.dir, 'calls'), 'utf8').split('\n')[at], step);
      const files = filesIn(dir);
      const added = files.filter((name) => !OLD.includes(name));
      if (code === 0) t.true(files.includes(OLD[3]) && added[0].endsWith('.rdb'), `${step}: ${files}`);
      else t.deepEqual(files.slice(0, OLD.length), OLD, step);
      if (at >= steps.indexOf('cat')) t.is(added.length, 1, step);
    }
  });
}

test.serial('the settings of rclone do not change the result', async (t) => {
  const settings = [
    'PROGRESS=true PROGRESS_TERMINAL_TITLE=true LOG_FILE=/dev/stdout VERBOSE=2 HEAD=5 SEPARATOR=x FORMAT=sp ABSOLUTE=true',
    'DRY_RUN=true INTERACTIVE=true DISCARD=true DIRS_ONLY=true SIZE=1 MAX_DELETE=0',
    'EXCLUDE=*.rdb MIN_AGE=1d MAX_SIZE=1B DUMP=filters,goroutines',
  ];
  // Older versions of rclone ignore these.
  const flags = ['progress = true', 'dry_run = true', 'interactive = true', 'dump = goroutines'];
  writeFileSync(
    join(cluster.dir, 'rclone.conf'),
    ['[store]', 'type = local', ...flags.map((flag) => `global.${flag}`)].join('\n'),
  );
  for (const line of settings) {
    const dir = dirWithOldBackups();
    const { code, errorOutput } = await shell(
      cluster.dir,
      `set -f; export RCLONE_CONFIG=$PWD/rclone.conf ${line.replace(/\w+=/g, 'RCLONE_$&')}
      cartwheel backup --into store:${dir} --keep 2 -p ${port}`,
    );
    t.is(code, 0, errorOutput);
    const [older, newest, ...others] = filesIn(dir);
    t.deepEqual([older, others], [OLD[3], []]);
    t.like(await shell(dir, `cartwheel restore ${newest} --check`), { code: 0 });
  }
});

test.serial('a backup that lacks a key is not kept', async (t) => {
  await sendCommand(port, 'ARSET', 'array', '0', 'a');
  t.teardown(() => sendCommand(port, 'DEL', 'array'));
  for (const prefix of ['', 'remote:']) {
    const dir = newDir();
    const { code, errorOutput } = await backUp(
      prefix + dir,
      1,
      `BACKUP_OPTIONS='--user backup -p ${port} --version 7'`,
    );
    t.regex(errorOutput, /is incomplete/);
    t.deepEqual([code, filesIn(dir), await lastS('completed')], [1, [], 0]);
  }
});

test.serial('a user that may not report still gets a backup, with exit code 1, and deletes none', async (t) => {
  await sendCommand(port, 'ACL', 'SETUSER', 'backup', '-dynamo|backup');
  t.teardown(() => sendCommand(port, 'ACL', 'SETUSER', 'backup', '+dynamo|backup'));
  const dir = dirWithOldBackups();
  const { code, errorOutput } = await backUp(dir, 1);
  t.regex(errorOutput, /has not recorded that the backup completed: NOPERM/);
  t.deepEqual([code, filesIn(dir).length], [1, OLD.length + 1]);
});

for (const command of ['info', 'dynamo|databases']) {
  test.serial(`a backup that cannot be checked without ${command} is not made`, async (t) => {
    await sendCommand(port, 'ACL', 'SETUSER', 'backup', `-${command}`);
    t.teardown(() => sendCommand(port, 'ACL', 'SETUSER', 'backup', `+${command}`));
    const dir = newDir();
    const { code, errorOutput } = await backUp(dir, 1);
    t.regex(errorOutput, /would go unnoticed: NOPERM/);
    t.deepEqual([code, filesIn(dir)], [1, []]);
  });
}

test.serial('another node reports the last complete backup, also after all nodes were killed', async (t) => {
  const beforeS = Math.floor(Date.now() / 1000);
  t.like(await backUp(newDir(), 1), { code: 0 });
  const completedS = await lastS('completed');
  t.true(completedS >= beforeS);
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await Promise.all([cluster.revive(0), cluster.revive(1)]);
  t.is(await lastS('completed'), completedS);
});
