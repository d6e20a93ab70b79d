import test from 'ava';
import { SILENT_MAX_MS } from '../../../cluster/wire/limits.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';

/** Below the silence timeout on its own, but above it when the local stall is added. */
const PEER_STALL_MS_MIN = SILENT_MAX_MS - 180;
/** Too short for the node to detect its own stall. */
const LOCAL_STALL_MS = 240;
const OVERLAP_MS = 60;
const REST_MS = 1_000;

test('a node that stalled reads pending messages from a peer before declaring it silent', async (t) => {
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: true, tampering: {} });
  const [local, other] = staged.cluster.machines;
  if (local === undefined || other === undefined) return t.fail();
  const pass = async (ms: number): Promise<void> => {
    const untilMs = local.nowMs + ms;
    await staged.until('time to pass', () => local.nowMs >= untilMs);
  };
  const lost: string[] = [];
  let stallMs = PEER_STALL_MS_MIN;
  for (const peer of local.node?.peers.values() ?? []) {
    peer.onReachableChange(() => lost.push(`${peer.view().reason} after ${stallMs} ms`));
  }
  for (; stallMs < SILENT_MAX_MS; stallMs += 5) {
    other.freeze(stallMs * 1_000);
    await pass(stallMs - OVERLAP_MS);
    local.freeze(LOCAL_STALL_MS * 1_000);
    await pass(REST_MS);
  }
  t.deepEqual(lost, []);
});
