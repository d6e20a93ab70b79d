import test from 'ava';
import { centreOf, IDLE, pathOf } from '../../../../../scripts/bench/profile/cost-centres.js';

function frame(functionName: string, url: string) {
  return { functionName, url, lineNumber: 0 };
}

function distUrl(path: string): string {
  return `file:///home/someone/cartwheel/dist/${path}`;
}

test("a function's cost centre is determined by its source file", (t) => {
  const cases = [
    ['server/protocol/resp/request-reader.js', 'parse requests'],
    ['server/protocol/resp/reply-buffer.js', 'replies'],
    ['server/net/connection/client-scheduler.js', 'client connections'],
    ['server/commands/dispatch/dispatch.js', 'dispatch, commands'],
    ['server/protocol/catalog/command-table.js', 'dispatch, commands'],
    ['server/monitoring/node/command-timings.js', 'dispatch, commands'],
    ['cluster/quorum/replicate.js', 'coordinator, writes'],
    ['cluster/quorum/get.js', 'coordinator, reads'],
    ['cluster/versioning/encoded.js', 'version vectors'],
    ['cluster/storage/replica/replica.js', 'replica, cache'],
    ['cluster/storage/cache/object-cache.js', 'replica, cache'],
    ['cluster/storage/journal/write-queue.js', 'replica, cache'],
    ['cluster/wire/frames.js', 'peer frames'],
    ['cluster/storage/disk/rocks-store.js', 'RocksDB'],
  ];
  for (const [path = '', centre] of cases) t.is(centreOf(frame('f', distUrl(path)), 'other'), centre);
});

test('a package is attributed by name, wherever it is installed', (t) => {
  t.is(pathOf('file:///a/dist/b/node_modules/redis-parser/lib/parser.js'), 'node_modules/redis-parser/lib/parser.js');
  t.is(centreOf(frame('parse', 'file:///a/node_modules/redis-parser/lib/parser.js'), 'other'), 'parse requests');
});

test('native and Buffer functions are attributed to their caller', (t) => {
  t.is(centreOf(frame('batch_put', ''), 'RocksDB'), 'RocksDB');
  t.is(centreOf(frame('copy', 'node:buffer'), 'peer frames'), 'peer frames');
});

test('socket writes count as system calls, but file writes count as files', (t) => {
  t.is(centreOf(frame('writev', ''), 'sockets in Node'), 'system calls: socket writes');
  t.is(centreOf(frame('writeBuffer', ''), centreOf(frame('writeSync', 'node:fs'), 'RocksDB')), 'files');
});

test('garbage collection and idle time have their own cost centres', (t) => {
  t.is(centreOf(frame('(garbage collector)', ''), 'peer frames'), 'garbage collection');
  t.is(centreOf(frame('(idle)', ''), 'other'), IDLE);
});
