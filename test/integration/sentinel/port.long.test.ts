import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import test from 'ava';
import { Redis } from 'ioredis';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { FAILURES_FREE } from '../../../server/acl/limits.js';
import { clientTlsOptions, TestAuthority, tlsArgs } from '../certificates.js';
import { READY_MS, TestCluster, waitUntilCaughtUp } from '../processes.js';
import { startWithSentinels } from './sentinel-cluster.js';

const ignore = () => undefined;

test.serial('the nodes name another master when it is cut off or drains, and do not switch back', async (t) => {
  const args = ['--enable-debug-command', 'yes', '--shutdown-drain-ms', '10m'];
  const { cluster, ports, sentinels, agreedMaster } = await startWithSentinels(t, { args });
  const first = await agreedMaster();
  const client = new Redis({ sentinels, name: 'mymaster' }).on('error', ignore);
  const subscriber = new Redis(ports[(first + 1) % 3]).on('error', ignore);
  t.teardown(() => {
    client.disconnect();
    subscriber.disconnect();
  });
  const switches: string[] = [];
  await subscriber.on('message', (_channel, message) => switches.push(message)).subscribe('+switch-master');
  await client.set('key', 'value');

  await cluster.dropTraffic([cluster.node(first)], READY_MS);
  const second = await agreedMaster(first);
  await waitUntil('the client moves', READY_MS, () => client.stream.remotePort === cluster.ports[second] || 'not yet');
  t.is(await client.get('key'), 'value');
  await t.throwsAsync(sendCommand(ports[first], 'PING'));
  await cluster.dropTraffic([cluster.node(first)], 0);
  t.is(await agreedMaster(), second);
  await subscriber.ping();
  t.is(switches.length, 1, 'the event is not delayed');

  cluster.node(second).signal('SIGTERM');
  const third = await agreedMaster(second);
  await subscriber.ping();
  const [a, b, c] = [first, second, third].map((index) => `127.0.0.1 ${cluster.ports[index]}`);
  t.deepEqual(switches, [`mymaster ${a} ${b}`, `mymaster ${b} ${c}`]);
  t.is(await client.get('key'), 'value');
});

test.serial('the Sentinel port has its own name and password, follows TLS, and rejects everything else', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const certificate = await authority.issue('node');
  const [port, tlsPort] = await freePorts(2);
  const args = ['--sentinel-port', `${port}`, '--sentinel-name', 'shop', '--sentinel-requirepass', 'secret'];
  const cluster = await TestCluster.start({
    nodeCount: 1,
    args: [...args, ...tlsArgs(tlsPort, authority, certificate)],
  });
  t.teardown(() => cluster.close());
  const talk = async (...lines: string[]) => {
    const socket = connect(port, '127.0.0.1');
    socket.write(`${[...lines, 'QUIT'].join('\r\n')}\r\n`);
    return (await text(socket)).replaceAll('\r\n', ' ');
  };
  const cases: [string, RegExp][] = [
    ['sentinel get-master-addr-by-name shop', new RegExp(`127.0.0.1 \\$5 ${cluster.ports[0]} `)],
    ['SENTINEL GET-MASTER-ADDR-BY-NAME mymaster', /\*-1/],
    ['SENTINEL MASTER mymaster', /-ERR No such master with that name/],
    ['SENTINEL MASTER', /-ERR wrong number of arguments for 'sentinel\|master'/],
    ['SENTINEL constructor', /-ERR unknown subcommand/],
    ['SENTINEL FAILOVER shop', /-ERR Cartwheel chooses/],
    ['SENTINEL MASTERS', /last-ping-reply \$1 0 .* config-epoch \$1 0 /],
    ['SENTINEL REPLICAS shop\r\nSENTINEL SENTINELS shop', /\*0 \*0/],
    ['SENTINEL CKQUORUM shop', /\+OK 1 usable/],
    ['SENTINEL MYID', /\$40 [0-9a-f]{40}/],
    ['CLIENT SETNAME app\r\nCLIENT GETNAME', /\$3 app/],
    ['ROLE', /\*2 \$8 sentinel \*1 \$4 shop/],
    ['INFO sentinel', /master0:name=shop,status=ok,address=127.0.0.1:\d+,slaves=0,sentinels=1/],
    ['HELLO 3\r\nPSUBSCRIBE *', /%6 .* mode \$8 sentinel .*>3 \$10 psubscribe/],
    ['HELLO 4', /-NOPROTO/],
    ['SUBSCRIBE a\r\nPING\r\nUNSUBSCRIBE\r\nPING', /pong .* unsubscribe \$1 a :0 \+PONG/],
    [`SUBSCRIBE${' a'.repeat(300)}`, /-ERR the Sentinel port allows/],
    ['GET key', /-ERR unknown command 'GET'/],
    ['*1\r\n$999999', /-ERR Protocol error: invalid bulk length $/],
  ];
  for (const [request, expected] of cases) t.regex(await talk('AUTH secret', request), expected);

  const tls = clientTlsOptions(authority, certificate);
  const secure = { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
  const client = new Redis({
    sentinels: [{ host: '127.0.0.1', port }],
    name: 'shop',
    sentinelPassword: 'secret',
    ...secure,
  });
  t.teardown(() => client.disconnect());
  t.is(await client.set('key', 'value'), 'OK');
  t.is(client.stream.remotePort, tlsPort);

  t.regex(await talk('ROLE', 'HELLO 3', 'SUBSCRIBE a'), /^(-NOAUTH [^-]*){3}\+OK $/);
  const guesses = Array.from({ length: FAILURES_FREE + 1 }, () => 'AUTH wrong');
  t.regex(await talk(...guesses, 'AUTH secret', 'PING'), /^(-WRONGPASS [^.]*\. )+\+OK \+PONG \+OK $/);
});

test.serial('Sentinels announce a new node, and each side of a network partition names its own master', async (t) => {
  const args = ['--enable-debug-command', 'yes', '--partitions', '16'];
  const { cluster, ports, agreedMaster } = await startWithSentinels(t, { args });
  const first = await agreedMaster();
  const subscriber = new Redis(ports[first]).on('error', ignore);
  t.teardown(() => subscriber.disconnect());
  const added: string[] = [];
  await subscriber.on('message', (_channel, message) => added.push(message)).subscribe('+sentinel');
  ports.push(...(await freePorts(1)));
  const joiner = await cluster.join(['--sentinel-port', `${ports[3]}`]);
  t.is(await agreedMaster(), first);
  await subscriber.ping();
  t.regex(added.join(), new RegExp(`^sentinel \\w+ 127.0.0.1 ${ports[3]} @ mymaster`));

  await waitUntilCaughtUp(cluster.ports);
  const side = [cluster.node(first), joiner];
  await cluster.dropTraffic(side, READY_MS);
  await agreedMaster(first, 3);
  t.is(await agreedMaster(...[0, 1, 2].filter((index) => index !== first)), first);
  await cluster.dropTraffic(side, 0);
  await agreedMaster();
});
