import { resolve } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Config } from '../../../../server/config/config.js';
import { ConfigError } from '../../../../server/config/config-lines.js';
import { loadConfig, subcommandOf } from '../../../../server/config/load-config.js';
import { ignoredOptionsMessage } from '../../../../server/config/redis-options.js';
import { nodeOptionsOf } from '../../../../server/process/node-options.js';
import { RecordingLog } from '../../cluster/storage/disk/manual-world.js';
import { fakeFiles } from './fake-files.js';

const SECRET = 'sixteen letters!';
const MB = 1024 ** 2;

interface Inputs {
  readonly argv?: readonly string[];
  readonly environment?: Record<string, string>;
  readonly files?: Record<string, string | Buffer>;
}

function load({ argv = [], environment = {}, files = {} }: Inputs): Config {
  return loadConfig({ argv, environment, files: fakeFiles(files) });
}

function messageOf(t: ExecutionContext, given: Inputs): string {
  return t.throws(() => load(given), { instanceOf: ConfigError })?.message ?? '';
}

test('with no input, all options have their defaults and the config is frozen', (t) => {
  const config = load({});
  t.is(config.port, 6379);
  t.is(config.peerPort, 16379);
  t.is(config.peerBind, '127.0.0.1');
  t.is(config.announceHost, '127.0.0.1');
  t.deepEqual(config.bind, ['127.0.0.1']);
  t.is(config.valueMaxLen, 16 * 1024 * 1024);
  t.is(config.keyMaxLen, 64 * 1024);
  t.is(config.protoMaxBulkLen, 512 * 1024 * 1024);
  t.deepEqual(config.keyspaces, [
    { prefix: '', n: 3, r: 2, w: 2, sloppy: true, reconcile: 'newest', durability: 'log', hasLeases: true },
  ]);
  t.true(Object.isFrozen(config));
  t.true(Object.isFrozen(config.keyspaces));
});

test('the command line overrides the environment, which overrides the file', (t) => {
  const files = { 'c.conf': 'port 1\ndir /file\nzone file' };
  const environment = { CARTWHEEL_PORT: '2', CARTWHEEL_DIR: '/environment' };
  const config = load({ argv: ['c.conf', '--port', '3'], environment, files });
  t.is(config.port, 3);
  t.is(config.dir, '/environment');
  t.is(config.zone, 'file');
});

test('the error for an unknown option suggests the closest known one', (t) => {
  t.is(messageOf(t, { argv: ['--prot', '1'] }), "unknown option 'prot' (--prot); did you mean 'port'?");
  t.is(
    messageOf(t, { environment: { CARTWHEEL_REQUEST_TIMEOUT: '1' } }),
    "unknown option 'request-timeout' (CARTWHEEL_REQUEST_TIMEOUT); did you mean 'request-timeout-ms'?",
  );
  t.is(
    messageOf(t, { argv: ['c.conf'], files: { 'c.conf': '\nzzzzzzzz yes' } }),
    "unknown option 'zzzzzzzz' (c.conf line 2)",
  );
});

test('the error for a bad value includes the option, the value and its bounds', (t) => {
  t.is(
    messageOf(t, { argv: ['--port', '70000'] }),
    "bad value '70000' for option 'port' (--port): expected 0 to 65535",
  );
  t.regex(messageOf(t, { argv: ['--durability', 'never'] }), /expected buffer, log, fsync-one, fsync/);
  t.regex(messageOf(t, { argv: ['--partitions', '100'] }), /a power of two, 1 to 16384/);
  t.is(messageOf(t, { argv: ['--port'] }), "option 'port' (--port) has no value: expected 0 to 65535");
  t.regex(messageOf(t, { argv: ['--port', '1', '2'] }), /option 'port' .* takes one value; unexpected argument '2'/);
  t.regex(messageOf(t, { argv: ['--dir', '/data', '-p', '6390'] }), /option 'dir' .* unexpected argument '-p'/);
});

test('Redis-only options are accepted, and those without effect are reported', (t) => {
  const file = 'daemonize yes\nsave 900 1\nsave 300 10\nhz 10\nactivedefrag no\nappendfsync everysec\nport 7';
  const config = load({ argv: ['c.conf', '--appendonly', 'yes', '--save', ''], files: { 'c.conf': file } });
  t.is(config.port, 7);
  t.deepEqual(config.foreign, {
    daemonize: 'yes',
    save: '',
    hz: '10',
    activedefrag: 'no',
    appendfsync: 'everysec',
    appendonly: 'yes',
  });
  t.is(
    ignoredOptionsMessage({ hz: '1', 'syslog-ident': 'x', 'dynamic-hz': 'no' }),
    'options of Redis that have no effect here: hz, dynamic-hz (these tune Redis internals that Cartwheel does not share); syslog-ident (logs go to logfile in a fixed format)',
  );
  t.is(ignoredOptionsMessage(load({ argv: ['--appendonly', 'no', '--save', ''] }).foreign), undefined);
  t.is(load({ argv: ['c.conf'], files: { 'c.conf': 'save 900 1\nsave 300 10' } }).foreign.save, '900 1 300 10');
});

test('a replicaof directive is ignored with a hint to use REPLICAOF', (t) => {
  for (const line of ['replicaof 10.0.0.1 6379', 'slaveof 10.0.0.1 6379']) {
    const { foreign } = load({ argv: ['c.conf'], files: { 'c.conf': line } });
    t.regex(ignoredOptionsMessage(foreign) ?? '', /replicaof \(.*REPLICAOF/);
  }
  const wrong = { argv: ['c.conf'], files: { 'c.conf': 'notify-keyspace-events KEq' } };
  t.regex(messageOf(t, wrong), /Invalid event class character/);
  const harmless =
    'notify-keyspace-events ""\nmin-replicas-to-write 0\nmaxmemory-policy NoEviction\ntls-replication no';
  t.is(ignoredOptionsMessage(load({ argv: ['c.conf'], files: { 'c.conf': harmless } }).foreign), undefined);
});

test('Redis options map to their Cartwheel equivalents unless those are set', (t) => {
  const loaded = (content: string) => load({ argv: ['c.conf'], files: { 'c.conf': content } });
  t.is(loaded('cluster-announce-hostname a.example\ncluster-announce-ip 10.1.1.5').announceHost, '10.1.1.5');
  t.is(loaded('announce-host b\ncluster-announce-ip 10.1.1.5').announceHost, 'b');
  t.is(loaded('cluster-announce-ip ""').announceHost, '127.0.0.1');
  t.is(loaded('cluster-port 7001').peerPort, 7001);
  t.is(loaded('tls-replication yes').tlsCluster, 'yes');
  t.is(loaded('tls-client-cert-file a.pem').tlsClusterCertFile, 'a.pem');
  t.is(loaded('availability-zone use1-az1').zone, 'use1-az1');
  t.is(loaded('appendonly yes\nappendfsync always').durability, 'fsync');
  t.is(loaded('appendonly yes\nappendfsync always\ndurability log').durability, 'log');
  t.is(loaded('appendfsync always').durability, 'log');
  t.is(ignoredOptionsMessage(loaded('appendonly no\nappendfsync always\ncluster-port 7').foreign), undefined);
});

test('option names from all Redis and Valkey versions are accepted', (t) => {
  const loaded = (content: string) => load({ argv: ['c.conf'], files: { 'c.conf': content } });
  t.is(loaded('busy-reply-threshold 700').luaTimeLimit, 700);
  t.is(loaded('commandlog-slow-execution-max-len 7').slowlogMaxLen, 7);
  t.deepEqual(loaded('hash-max-ziplist-entries 7\nslave-read-only no').foreign, {
    'hash-max-listpack-entries': '7',
    'replica-read-only': 'no',
  });
});

test('Redis-only options are checked for type, but not for version-specific bounds', (t) => {
  const errorOf = (line: string) => messageOf(t, { argv: ['c.conf'], files: { 'c.conf': line } });
  t.is(errorOf('appendonly yess'), "bad value 'yess' for option 'appendonly' (c.conf line 1): expected yes or no");
  t.regex(errorOf('save 900'), /Invalid save parameters/);
  t.regex(
    errorOf('local-collate C'),
    /^unknown option 'local-collate' \(c\.conf line 1\); did you mean 'locale-collate'\?$/,
  );
  t.is(load({ argv: ['--maxmemory-samples', '100'] }).foreign['maxmemory-samples'], '100');
});

test('module options are accepted and reported as ignored', (t) => {
  const file = 'loadmodule ./modules/rejson.so\nloadmodule ./b.so x\nsearch-timeout 500\nbf.error-rate 0.1';
  const { foreign } = load({ argv: ['c.conf'], files: { 'c.conf': file } });
  t.is(foreign.loadmodule, './modules/rejson.so ./b.so x');
  t.regex(
    ignoredOptionsMessage(foreign) ?? '',
    /loadmodule \(modules cannot be loaded.*search-timeout, bf\.error-rate/,
  );
});

test('the options of search are not taken for those of a module', (t) => {
  const config = load({ argv: ['--search-maxmemory', '1mb', '--search-timeout-ms', '50'] });
  t.deepEqual([config.searchMaxmemory, config.searchTimeoutMs, config.foreign], [MB, 50, {}]);
});

test("maxmemory-policy accepts Redis's eviction policies", (t) => {
  const policyOf = (value: string) =>
    load({ argv: ['c.conf'], files: { 'c.conf': `maxmemory-policy ${value}` } }).maxmemoryPolicy;
  t.is(load({}).maxmemoryPolicy, 'noeviction');
  t.is(policyOf('Allkeys-LRU'), 'allkeys-lru');
  t.is(policyOf('volatile-ttl'), 'volatile-ttl');
  t.throws(() => policyOf('allkeys-fifo'), { message: /maxmemory-policy/ });
});

test("an include directive is replaced by the included file's lines", (t) => {
  const files = { 'c.conf': 'port 1\ninclude a.conf\ntimeout 3', 'a.conf': 'port 2\ntimeout 2\nnosuch 1' };
  t.is(messageOf(t, { argv: ['c.conf'], files }), "unknown option 'nosuch' (a.conf line 3)");
  const config = load({ argv: ['c.conf'], files: { ...files, 'a.conf': 'port 2\ntimeout 2' } });
  t.deepEqual([config.port, config.timeout], [2, 3]);
  t.is(
    messageOf(t, { argv: ['c.conf'], files: { 'c.conf': 'include gone' } }),
    "can't read the file that c.conf line 1 includes, 'gone': no such file",
  );
  t.regex(messageOf(t, { argv: ['c.conf'], files: { 'c.conf': 'include c.conf' } }), /include each other too deeply/);
});

test('a glob include loads files in name order and may match nothing', (t) => {
  const files = {
    'c.conf': 'include conf.d/*.conf\ninclude none/*.conf\ninclude conf.d/[!a].txt',
    'conf.d/b.conf': 'timeout 2',
    'conf.d/a.conf': 'timeout 1\nmaxclients 1',
    'conf.d/.hidden.conf': 'timeout 9',
    'conf.d/c.txt': 'slowlog-max-len 3',
    'conf.d/a.txt': 'slowlog-max-len 4',
  };
  const { timeout, maxclients, slowlogMaxLen } = load({ argv: ['c.conf'], files });
  t.deepEqual([timeout, maxclients, slowlogMaxLen], [2, 1, 3]);
});

test('relative paths resolve against dir, falling back to the working directory', (t) => {
  const argv = ['c.conf'];
  const content =
    'include a.conf\ndir d\ninclude a.conf\ninclude b.conf\naclfile u.acl\ntls-cert-file n.pem\nlogfile l';
  const files = {
    'c.conf': content,
    'a.conf': 'timeout 1',
    'd/a.conf': 'maxclients 2',
    'b.conf': 'port 7',
    'u.acl': '',
  };
  const config = load({ argv, files });
  t.deepEqual([config.timeout, config.maxclients, config.port], [1, 2, 7]);
  t.deepEqual([config.dir, config.aclfile, config.logfile], [resolve('d'), resolve('u.acl'), 'l']);
  t.deepEqual(config.outsideDir, [`aclfile ${resolve('u.acl')}`]);
  const inBoth = load({ argv, files: { ...files, 'd/u.acl': '' } });
  t.deepEqual([inBoth.aclfile, inBoth.outsideDir], ['u.acl', []]);
  const pattern = { 'c.conf': 'dir d\ninclude *.inc', 'd/x.inc': 'port 1', 'y.inc': 'port 2' };
  t.is(load({ argv, files: pattern }).port, 1);
});

test('a password keeps its raw bytes from the config file, and all other input is UTF-8', (t) => {
  const argv = ['c.conf'];
  const ofFile = (encoding: 'latin1' | 'utf8') =>
    load({ argv, files: { 'c.conf': Buffer.from('requirepass Grüße42', encoding) } }).requirepass;
  t.is(ofFile('latin1'), 'Gr\xfc\xdfe42');
  const inUtf8 = 'Gr\xc3\xbc\xc3\x9fe42';
  t.is(ofFile('utf8'), inUtf8);
  t.is(load({ argv: ['--requirepass', 'Grüße42'] }).requirepass, inUtf8);
  t.is(load({ environment: { CARTWHEEL_REQUIREPASS: 'Grüße42' } }).requirepass, inUtf8);
  t.is(load({ argv, files: { 'c.conf': 'dir "/Grüße à"' } }).dir, '/Grüße à');
  const dir = { 'c.conf': Buffer.from('dir /Grüße', 'latin1') };
  t.regex(messageOf(t, { argv, files: dir }), /for option 'dir' .*; argument must be in UTF-8$/);
});

test('a config file may have a BOM and any line endings, but UTF-16 is reported as an error', (t) => {
  const argv = ['c.conf'];
  for (const end of ['\n', '\r\n', '\r']) {
    const files = { 'c.conf': ['\ufeff# mine', 'port 7', '', 'timeout 8', 'nosuch'].join(end) };
    t.regex(messageOf(t, { argv, files }), /'nosuch' \(c\.conf line 5\)/);
    const config = load({ argv, files: { 'c.conf': files['c.conf'].replace('nosuch', '') } });
    t.deepEqual([config.port, config.timeout], [7, 8]);
  }
  const inUtf16 = (text: string) => ({ 'c.conf': Buffer.from(text, 'utf16le') });
  t.is(
    messageOf(t, { argv, files: inUtf16('\ufeffport 7') }),
    "can't use the file 'c.conf': it is in UTF-16: save it as UTF-8",
  );
  t.regex(messageOf(t, { argv, files: inUtf16('port 7') }), /NUL bytes, as UTF-16 does: save it as UTF-8/);
});

test('client-output-buffer-limit accepts redis.conf syntax for normal and pubsub clients', (t) => {
  const limitOf = (...lines: string[]) =>
    load({
      argv: ['c.conf'],
      files: { 'c.conf': lines.map((line) => `client-output-buffer-limit ${line}`).join('\n') },
    }).clientOutputBufferLimit;
  const others = ['replica 256mb 64mb 60', 'pubsub 16mb 4mb 30'];
  const pubsub = { hardBytes: 16 * MB, softBytes: 4 * MB, softS: 30 };
  t.deepEqual(limitOf('normal 0 0 0', ...others), { normal: 256 * MB, pubsub });
  t.deepEqual(limitOf(...others, 'normal 64mb 32mb 60'), { normal: 64 * MB, pubsub });
  t.deepEqual(limitOf('normal 64mb 0 0 slave 0 0 0 pubsub 16mb 4mb 30'), { normal: 64 * MB, pubsub });
  const defaults = { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 };
  t.deepEqual(limitOf('64mb'), { normal: 64 * MB, pubsub: defaults });
  const malformed = { 'c.conf': 'client-output-buffer-limit normal 64mb' };
  t.regex(messageOf(t, { argv: ['c.conf'], files: malformed }), /expected 1mb to 2gb, or as in redis\.conf/);
});

test('keyspaces inherit unspecified settings, and the last line for a prefix wins', (t) => {
  const file = 'durability buffer\nkeyspace cart: reconcile=siblings\nkeyspace a: n=1\nkeyspace cart: n=5 w=4';
  const { keyspaces } = load({ argv: ['c.conf', '--keyspace', 'b:', 'r=1', 'sloppy=no'], files: { 'c.conf': file } });
  t.deepEqual(keyspaces, [
    { prefix: '', n: 3, r: 2, w: 2, sloppy: true, reconcile: 'newest', durability: 'buffer', hasLeases: true },
    { prefix: 'cart:', n: 5, r: 2, w: 4, sloppy: true, reconcile: 'newest', durability: 'buffer', hasLeases: true },
    { prefix: 'a:', n: 1, r: 1, w: 1, sloppy: true, reconcile: 'newest', durability: 'buffer', hasLeases: true },
    { prefix: 'b:', n: 3, r: 1, w: 2, sloppy: false, reconcile: 'newest', durability: 'buffer', hasLeases: true },
  ]);
});

test('CARTWHEEL_KEYSPACE separates keyspaces with semicolons', (t) => {
  const { keyspaces } = load({ environment: { CARTWHEEL_KEYSPACE: 'a: n=1; b: n=2' } });
  t.deepEqual(
    keyspaces.map(({ prefix, n }) => [prefix, n]),
    [
      ['', 3],
      ['a:', 1],
      ['b:', 2],
    ],
  );
});

test('a keyspace prefix is stored as UTF-8 bytes and may be quoted', (t) => {
  const files = { 'c.conf': 'keyspace "é x:" n=1' };
  t.is(load({ argv: ['c.conf'], files }).keyspaces[1]?.prefix, '\xc3\xa9 x:');
});

test('quorums larger than n and invalid keyspace settings are rejected', (t) => {
  t.is(messageOf(t, { argv: ['--r', '4'] }), 'r = 4 of the default keyspace must not be more than n = 3');
  t.regex(
    messageOf(t, { argv: ['--keyspace', 'a:', 'w=4'] }),
    /w = 4 of 'keyspace a: w=4' must not be more than n = 3/,
  );
  t.regex(messageOf(t, { argv: ['--keyspace', 'a:', 'x=4'] }), /unknown setting 'x'/);
  t.regex(messageOf(t, { argv: ['--keyspace', 'a:', 'n=99'] }), /bad value '99' for 'n' .*expected 1 to 16/);
  t.regex(messageOf(t, { argv: ['--keyspace', 'n=3'] }), /the key prefix is missing/);
});

test('a malformed keyspace is reported with the expected syntax, from any config source', (t) => {
  const cases: readonly (readonly [row: string, message: RegExp])[] = [
    [
      'foo',
      /bad value 'foo' for option 'keyspace': it sets nothing; expected a prefix, then some of n=, .*durability=/,
    ],
    ['foo n=1 n=2', /setting 'n' is given twice in 'keyspace foo n=1 n=2'/],
    ['foo n', /bad value '' for 'n' in 'keyspace foo n': expected 1 to 16/],
    ['foo n=', /bad value '' for 'n' in 'keyspace foo n=': expected 1 to 16/],
    ['foo n=3=4', /bad value '3=4' for 'n' in 'keyspace foo n=3=4': expected 1 to 16/],
    ['foo sloppy=perhaps', /bad value 'perhaps' for 'sloppy' .*: expected yes or no/],
    ['foo bar', /unknown setting 'bar' in 'keyspace foo bar': expected n=, r=, /],
    ['foo r=2 n=1', /r = 2 of 'keyspace foo r=2 n=1' must not be more than n = 1/],
  ];
  for (const [row, message] of cases) {
    t.regex(messageOf(t, { argv: ['--keyspace', ...row.split(' ')] }), message);
    t.regex(messageOf(t, { argv: ['c.conf'], files: { 'c.conf': `keyspace ${row}` } }), message);
    t.regex(messageOf(t, { environment: { CARTWHEEL_KEYSPACE: `a: n=1;${row}` } }), message);
  }
  const files = { 'c.conf': 'keyspace "" n=1' };
  t.regex(messageOf(t, { argv: ['c.conf'], files }), /the key prefix is missing; expected a prefix/);
  const missing = /option 'keyspace' \(.*\) has no value: expected a prefix, then some of n=, /;
  t.regex(messageOf(t, { argv: ['--keyspace'] }), missing);
  t.regex(messageOf(t, { argv: ['c.conf'], files: { 'c.conf': 'keyspace' } }), missing);
});

test('a first argument that is neither a subcommand nor a file is reported with a suggestion', (t) => {
  for (const [word, meant] of [
    ['staus', /^'staus' is neither a subcommand nor a readable file: did you mean 'cartwheel status'\?/],
    ['STATUS', /^'STATUS' is neither a subcommand .*: see cartwheel --help/],
    ['help', /did you mean 'cartwheel --help'\?/],
    ['versoin', /did you mean 'cartwheel --version'\?/],
    ['start', /^'start' is neither a subcommand/],
    ['c.conf', /^can't read configuration file 'c\.conf'/],
  ] as const) {
    t.regex(messageOf(t, { argv: [word] }), meant);
    t.regex(messageOf(t, { argv: [word, '-p', '7001'] }), meant, 'regardless of later arguments');
  }
});

test('peers requires a secret of at least 16 characters, which errors never reveal', (t) => {
  const peers = ['--peers', '127.0.0.1:7001@17001', '127.0.0.1:7002'];
  t.regex(messageOf(t, { argv: peers }), /cluster-secret.* at least 16 characters .* it has 0/);
  const short = messageOf(t, { argv: [...peers, '--cluster-secret', 'hush'] });
  t.regex(short, /it has 4/);
  t.false(short.includes('hush'));
  const config = load({ argv: [...peers, '--cluster-secret', SECRET] });
  t.deepEqual(config.peers, ['127.0.0.1:7001@17001', '127.0.0.1:7002']);
  t.regex(messageOf(t, { argv: ['--peers', 'nonsense', '--cluster-secret', SECRET] }), /'nonsense'/);
});

test('the secret can come from a file', (t) => {
  const argv = ['--peers', 'a:1', '--cluster-secret-file', 'secret'];
  const config = load({ argv, files: { secret: `${SECRET}\n` } });
  t.deepEqual([config.clusterSecret, config.clusterSecretFile, config.outsideDir], [SECRET, resolve('secret'), []]);
  t.regex(messageOf(t, { argv }), /can't read cluster-secret-file '.*\/secret': no such file/);
  t.regex(
    messageOf(t, { argv: [...argv, '--cluster-secret', SECRET], files: { secret: SECRET } }),
    /are mutually exclusive/,
  );
});

test('peer-port defaults to port + 10000, and is required if that is out of range', (t) => {
  t.is(load({ argv: ['--port', '7001'] }).peerPort, 17001);
  t.is(load({ argv: ['--port', '0'] }).peerPort, 0);
  t.is(load({ argv: ['--port', '60000'] }).peerPort, 0);
  const peers = ['--peers', 'a:1', '--cluster-secret', SECRET];
  t.regex(messageOf(t, { argv: ['--port', '60000', ...peers] }), /option 'peer-port' must be given/);
  t.is(load({ argv: ['--port', '60000', '--peer-port', '5', ...peers] }).peerPort, 5);
});

test('a cluster node with a wildcard bind requires announce-host', (t) => {
  const peers = ['--peers', 'a:1', '--cluster-secret', SECRET];
  t.regex(messageOf(t, { argv: ['--bind', '*', ...peers] }), /option 'announce-host' must be given/);
  const config = load({ argv: ['--bind', '*', '::*', '--announce-host', 'node-1', ...peers] });
  t.is(config.announceHost, 'node-1');
  t.is(config.peerBind, '0.0.0.0');
  t.deepEqual(config.bind, ['*', '::*']);
});

test('an unreadable config file is reported by name', (t) => {
  t.is(messageOf(t, { argv: ['gone.conf'] }), "can't read configuration file 'gone.conf': no such file");
});

test('the first argument selects help, version or a subcommand', (t) => {
  t.is(subcommandOf(['--help']), 'help');
  t.is(subcommandOf(['-v']), 'version');
  t.is(subcommandOf(['backup', 'night.rdb']), 'backup');
  t.is(subcommandOf(['restore', 'night.rdb']), 'restore');
  t.is(subcommandOf(['c.conf']), undefined);
  t.is(subcommandOf([]), undefined);
});

test('tombstone-grace-ms must exceed hint-window-ms', (t) => {
  t.is(load({}).tombstoneGraceMs, 86_400_000);
  t.regex(
    messageOf(t, { argv: ['--tombstone-grace-ms', '10000', '--hint-window-ms', '10000'] }),
    /option 'tombstone-grace-ms' must be more than 'hint-window-ms': 10000 is not more than 10000/,
  );
  t.is(load({ argv: ['--tombstone-grace-ms', '10001', '--hint-window-ms', '10000'] }).tombstoneGraceMs, 10_001);
});

test('peer-timeout-ms is 1 to 8 seconds, and raising it requires an equally long request timeout', (t) => {
  const argvOf = (peerMs: number, requestMs: number) => ({
    argv: ['--peer-timeout-ms', `${peerMs}`, '--request-timeout-ms', `${requestMs}`],
  });
  t.is(load({}).peerTimeoutMs, 1000);
  t.is(load(argvOf(1000, 100)).peerTimeoutMs, 1000);
  t.is(load(argvOf(8000, 8000)).peerTimeoutMs, 8000);
  for (const peerMs of [999, 8001]) t.regex(messageOf(t, argvOf(peerMs, 10_000)), /peer-timeout-ms.*1000 to 8000/);
  t.regex(messageOf(t, argvOf(5000, 1000)), /needs a 'request-timeout-ms' at least as long: 1000 is less than 5000/);
});

test('seeds requires a secret and excludes peers', (t) => {
  const seeds = ['--seeds', '10.0.0.1:17001,10.0.0.2:7002@17002'];
  t.regex(messageOf(t, { argv: seeds }), /cluster-secret.* at least 16 characters .* it has 0/);
  const secret = ['--cluster-secret', SECRET];
  t.deepEqual(load({ argv: [...seeds, ...secret] }).seeds, ['10.0.0.1:17001', '10.0.0.2:7002@17002']);
  t.regex(
    messageOf(t, { argv: [...seeds, ...secret, '--peers', 'a:1'] }),
    /'peers' and 'seeds' are mutually exclusive/,
  );
  t.regex(messageOf(t, { argv: [...secret, '--seeds', '10.0.0.1'] }), /'10.0.0.1' is not of the form host:peerport/);
  t.regex(messageOf(t, { argv: [...seeds, ...secret, '--bind', '*'] }), /announce-host/);
});

test('replace requires seeds and a full node ID', (t) => {
  const id = 'a71db5df7f4418d0ff56281c625076ef70822c64';
  const seeds = ['--seeds', 'a:17001', '--cluster-secret', SECRET];
  t.is(load({ argv: [...seeds, '--replace', id] }).replace, id);
  t.regex(messageOf(t, { argv: ['--replace', id] }), /'replace' needs 'seeds'/);
  t.regex(messageOf(t, { argv: [...seeds, '--replace', id.slice(1)] }), /the 40 hex digits of a node id/);
});

test('a node with a cluster secret needs an address and a peer port that peers can reach', (t) => {
  t.regex(messageOf(t, { argv: ['--cluster-secret', SECRET, '--bind', '*'] }), /announce-host/);
  t.is(load({ argv: ['--bind', '*'] }).announceHost, '127.0.0.1');
  t.regex(messageOf(t, { argv: ['--cluster-secret', SECRET, '--port', '60000'] }), /'peer-port' must be given/);
});

test('weight is a positive integer that defaults to 1', (t) => {
  t.is(load({}).weight, 1);
  t.is(load({ argv: ['--weight', '3'] }).weight, 3);
  t.regex(messageOf(t, { argv: ['--weight', '0'] }), /'weight' .*: expected 1 to 1000/);
});

test('the variables of Kubernetes Services are ignored, while a misspelt option is reported', (t) => {
  const service = (name: string) => ({
    [`${name}_SERVICE_HOST`]: '10.0.0.1',
    [`${name}_SERVICE_PORT`]: '6379',
    [`${name}_SERVICE_PORT_REDIS_TLS`]: '6379',
    [`${name}_PORT`]: 'tcp://10.0.0.1:6379',
    [`${name}_PORT_6379_TCP`]: 'tcp://10.0.0.1:6379',
    [`${name}_PORT_6379_TCP_PROTO`]: 'tcp',
    [`${name}_PORT_6379_TCP_PORT`]: '6379',
    [`${name}_PORT_6379_TCP_ADDR`]: '10.0.0.1',
  });
  const injected = { ...service('CARTWHEEL'), ...service('CARTWHEEL_HEADLESS'), ...service('CARTWHEEL_CONSOLE') };
  t.deepEqual(load({ environment: injected }), load({}));
  t.is(load({ environment: { ...injected, CARTWHEEL_PORT: '7000' } }).port, 7000);
  t.regex(messageOf(t, { environment: { ...injected, CARTWHEEL_CONSOL_PORT: '8000' } }), /did you mean 'console-port'/);
});

test('a keyspace inherits write-zones up to its W, and cannot ask for more', (t) => {
  const lines = ['a: r=1', 'b: w=1', 'c: write-zones=1', 'd: w=3 write-zones=3'].flatMap((line) => [
    '--keyspace',
    line,
  ]);
  const { keyspaces } = load({ argv: ['--write-zones', '2', ...lines] });
  t.deepEqual(
    keyspaces.map(({ writeZones }) => writeZones),
    [2, 2, undefined, undefined, 3],
  );
  t.regex(messageOf(t, { argv: ['--write-zones', '3'] }), /write-zones = 3 .* must not be more than w = 2/);
  t.regex(messageOf(t, { argv: ['--keyspace', 'a: w=1 write-zones=2'] }), /must not be more than w = 1/);
  t.throws(() => nodeOptionsOf(load({ argv: ['--write-zones', '2'] }), new RecordingLog()), {
    message: /has a 'zone'/,
  });
});
