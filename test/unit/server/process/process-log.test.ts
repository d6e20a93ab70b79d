import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openProcessLog } from '../../../../server/process/process-log.js';

function openTempLog(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-log-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, log: openProcessLog({ dir, logfile: 'log/node.log', loglevel: 'notice', clientPort: 1 }) };
}

function linesOf(path: string): Record<string, unknown>[] {
  return readFileSync(path, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

test('the log file is reopened after rotation, without a signal', (t) => {
  const { dir, log } = openTempLog(t);
  const path = join(dir, 'log/node.log');
  for (const name of ['1', '2']) {
    log.info({}, `before ${name}`);
    renameSync(path, `${path}.${name}`);
    log.info({}, `after ${name}`);
  }
  const messages = [`${path}.1`, `${path}.2`, path].map((file) => linesOf(file).map(({ msg }) => msg));
  t.deepEqual(messages, [['before 1'], ['after 1', 'before 2'], ['after 2']]);
  truncateSync(path);
  log.info({}, 'after a copy');
  t.deepEqual(
    linesOf(path).map(({ msg }) => msg),
    ['after a copy'],
  );
});

test('logging continues in the old file if the new one cannot be created', (t) => {
  const { dir, log } = openTempLog(t);
  const path = join(dir, 'log/node.log');
  renameSync(path, join(dir, 'old.log'));
  mkdirSync(path);
  log.info({}, 'first');
  log.info({}, 'second');
  rmSync(path, { recursive: true });
  log.info({}, 'third');
  t.is(linesOf(join(dir, 'old.log')).length, 2);
  t.is(linesOf(path).length, 1);
});

test('the log level filters messages and can change at runtime', (t) => {
  const { dir, log } = openTempLog(t);
  log.debug({}, 'one');
  log.setLogLevel('debug');
  log.debug({}, 'two');
  log.setLogLevel('warning');
  log.info({}, 'three');
  t.deepEqual(
    linesOf(join(dir, 'log/node.log')).map(({ msg }) => msg),
    ['two'],
  );
});

test('log timestamps are in ISO 8601 format', (t) => {
  const { dir, log } = openTempLog(t);
  log.info({}, 'now');
  t.regex(String(linesOf(join(dir, 'log/node.log'))[0]?.time), /^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
});
