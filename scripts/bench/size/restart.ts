/** Compares how soon a node is ready after a clean stop, with few keys and with many. */
import { whenReady } from '../../harness/processes/launcher.js';
import { SizedCluster } from './cluster.js';

const FEW_SHARE = 0.01;
const RESTARTS = 3;
const STOP_MS = 120_000;
const FACTOR_MAX = 3;

export async function runRestart(keys: number): Promise<boolean> {
  const cluster = await SizedCluster.start();
  const slowest: number[] = [];
  const few = Math.ceil(keys * FEW_SHARE);
  for (const [from, to] of [
    [0, few],
    [few, keys],
  ]) {
    await cluster.fillKeys(from, to);
    const times: number[] = [];
    for (const node of cluster.nodes.slice(0, RESTARTS)) {
      await node.stop(STOP_MS, () => console.log('a node did not stop in time'));
      const startMs = performance.now();
      void node.launch();
      await whenReady(node);
      times.push(Math.round(performance.now() - startMs));
    }
    slowest.push(Math.max(...times));
    console.log(`${to} keys: ready after ${times.join(', ')} ms`);
  }
  await cluster.stop();
  console.log(`ratio of the slowest restarts ${(slowest[1] / slowest[0]).toFixed(2)}, allowed ${FACTOR_MAX}`);
  return slowest[1] <= FACTOR_MAX * slowest[0];
}
