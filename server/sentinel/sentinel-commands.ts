/** `SENTINEL`, `ROLE` and `INFO` on the Sentinel port. */
import { fail } from '../commands/command-error.js';
import { NULL_ARRAY, type Reply, simple, verbatim } from '../commands/reply.js';
import { endpointText } from '../net/endpoint.js';
import { ANY, type Command, type Commands, container, type SentinelClient } from './command.js';
import { type Instance, otherSentinelsOf, replicasOf, type View } from './view.js';

type Fields = Readonly<Record<string, string | number>>;

/** Clients parse these fields, but they describe Sentinel's own monitoring, which has no counterpart here. */
const PING_FIELDS = {
  'link-pending-commands': 0,
  'link-refcount': 1,
  'last-ping-sent': 0,
  'last-ok-ping-reply': 0,
  'last-ping-reply': 0,
};
const HELP = [
  ...['MASTERS', 'MYID'],
  ...['GET-MASTER-ADDR-BY-NAME', 'MASTER', 'REPLICAS', 'SENTINELS', 'CKQUORUM'].map((name) => `${name} <master-name>`),
];
const ADMINISTRATIVE = ['config', 'failover', 'flushconfig', 'monitor', 'remove', 'reset', 'set'];
const NOT_CONFIGURABLE =
  'ERR Cartwheel chooses the master itself. To make it choose another node, restart the named one';

function instanceReply(
  { server }: SentinelClient,
  name: string,
  role: string,
  instance: Instance,
  extra: Fields,
): Reply {
  const { id: runid, host: ip, port, isReachable, isReady } = instance;
  const flags = [isReady ? [] : 's_down', role, isReachable ? [] : 'disconnected'].flat().join();
  const fields = {
    name,
    ip,
    port,
    runid,
    flags,
    ...PING_FIELDS,
    'down-after-milliseconds': server.config.peerTimeoutMs,
    ...extra,
  };
  return Object.fromEntries(Object.entries(fields).map(([field, value]) => [field, `${value}`]));
}

function roleFields(role: string): Fields {
  return { 'info-refresh': 0, 'role-reported': role, 'role-reported-time': 0 };
}

function masterReply(client: SentinelClient, { name, master, instances }: View): Reply {
  return instanceReply(client, name, 'master', master, {
    ...roleFields('master'),
    'config-epoch': 0,
    'num-slaves': instances.length - 1,
    'num-other-sentinels': instances.length - 1,
    quorum: 1,
    'failover-timeout': 0,
    'parallel-syncs': 1,
  });
}

function replicasReply(client: SentinelClient, view: View): Reply {
  return replicasOf(view).map((replica) =>
    instanceReply(client, endpointText(replica.host, replica.port), 'slave', replica, {
      ...roleFields('slave'),
      'master-link-down-time': 0,
      'master-link-status': replica.isReady ? 'ok' : 'err',
      'master-host': view.master.host,
      'master-port': view.master.port,
      'slave-priority': 100,
      'slave-repl-offset': 0,
      'replica-announced': 1,
    }),
  );
}

function sentinelsReply(client: SentinelClient, view: View): Reply {
  const votes = { 'last-hello-message': 0, 'voted-leader': '?', 'voted-leader-epoch': 0 };
  return otherSentinelsOf(view).map((other) =>
    instanceReply(
      client,
      other.id,
      'sentinel',
      { ...other, port: other.sentinelPort, isReady: other.isReachable },
      votes,
    ),
  );
}

function checkQuorum(_client: SentinelClient, { instances }: View): Reply {
  const usable = `${instances.filter(({ isReachable }) => isReachable).length} usable Sentinels.`;
  return simple(`OK ${usable} Quorum and failover authorization can be reached`);
}

function masterAddress(client: SentinelClient, [wanted]: readonly string[]): Reply {
  const { name, master } = client.view();
  client.hasAskedForMaster = true;
  return wanted === name ? [master.host, `${master.port}`] : NULL_ARRAY;
}

/** A subcommand whose argument is the master's name. */
function byName(reply: (client: SentinelClient, view: View) => Reply): Command {
  const run = (client: SentinelClient, [name]: readonly string[]): Reply => {
    const view = client.view();
    return name === view.name ? reply(client, view) : fail('ERR No such master with that name');
  };
  return [1, 1, run];
}

function info(client: SentinelClient, args: readonly string[]): Reply {
  const { clock, config, runId, startedMs } = client.server;
  const { name, master, instances } = client.view();
  const status = `status=ok,address=${master.host}:${master.port}`;
  const sections: Record<string, Fields> = {
    Server: {
      redis_version: config.announceVersion,
      redis_mode: 'sentinel',
      process_id: process.pid,
      run_id: runId,
      tcp_port: config.sentinelPort,
      uptime_in_seconds: Math.floor((clock.nowMs() - startedMs) / 1000),
    },
    Sentinel: {
      sentinel_masters: 1,
      sentinel_tilt: 0,
      master0: `name=${name},${status},slaves=${instances.length - 1},sentinels=${instances.length}`,
    },
  };
  const isWanted = (title: string): boolean =>
    args.length === 0 ||
    args.some((arg) => ['all', 'default', 'everything', title.toLowerCase()].includes(arg.toLowerCase()));
  const lines = Object.entries(sections).flatMap(([title, fields]) =>
    isWanted(title) ? [`# ${title}`, ...Object.entries(fields).map((field) => field.join(':')), ''] : [],
  );
  return verbatim(lines.join('\r\n'));
}

const SUBCOMMANDS: Commands = {
  'get-master-addr-by-name': [1, 1, masterAddress],
  masters: [0, 0, (client) => [masterReply(client, client.view())]],
  master: byName(masterReply),
  replicas: byName(replicasReply),
  slaves: byName(replicasReply),
  sentinels: byName(sentinelsReply),
  ckquorum: byName(checkQuorum),
  myid: [0, 0, (client) => client.view().self],
  ...Object.fromEntries(
    ADMINISTRATIVE.map((name): [string, Command] => [name, [0, ANY, () => fail(NOT_CONFIGURABLE)]]),
  ),
};

/** Valkey's names for the same subcommands. */
const VALKEY_SUBCOMMANDS: Commands = {
  'get-primary-addr-by-name': SUBCOMMANDS['get-master-addr-by-name'],
  primaries: SUBCOMMANDS.masters,
  primary: SUBCOMMANDS.master,
};

export const SENTINEL_COMMANDS: Commands = {
  sentinel: container('sentinel', { ...SUBCOMMANDS, ...VALKEY_SUBCOMMANDS }, HELP),
  role: [0, 0, (client) => ['sentinel', [client.view().name]]],
  info: [0, ANY, info],
};
