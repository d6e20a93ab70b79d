import type { ExecutionContext } from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { type ClusterOptions, READY_MS, TestCluster } from '../processes.js';

/** Starts three nodes with Sentinel ports. */
export async function startWithSentinels(t: ExecutionContext, options: ClusterOptions = {}) {
  const ports = await freePorts(3);
  const cluster = await TestCluster.start({
    ...options,
    argsOf: (index) => ['--partitions', '16', '--sentinel-port', `${ports[index]}`],
  });
  t.teardown(() => cluster.close());

  /** Waits until all nodes but the excluded ones are ready and name one of themselves. Returns its index. */
  async function agreedMaster(...excluded: number[]): Promise<number> {
    const asked = ports.filter((_, index) => !excluded.includes(index));
    let named: number[] = [];
    await waitUntil('the nodes name one master', READY_MS, async () => {
      const ask = (subcommand: string) =>
        Promise.all(asked.map((port) => sendCommand(port, 'SENTINEL', subcommand, 'mymaster').then(String)));
      const replicas = await ask('REPLICAS');
      if (replicas.some((reply) => reply.split('flags,slave,').length !== asked.length)) return `${replicas}`;
      named = (await ask('GET-MASTER-ADDR-BY-NAME')).map((reply) => cluster.ports.indexOf(Number(reply.split(',')[1])));
      return (new Set(named).size === 1 && named[0] >= 0 && !excluded.includes(named[0])) || `they name ${named}`;
    });
    return named[0];
  }

  return { cluster, ports, agreedMaster, sentinels: ports.map((port) => ({ host: '127.0.0.1', port })) };
}
