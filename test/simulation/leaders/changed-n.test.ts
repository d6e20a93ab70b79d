/** A key has one leader while the nodes disagree on its N. Serial, because `begin` replaces a method. */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';
import { begin, LOGGED, Pipelines } from './leader-pipelines.js';

const PAUSE_MS = 100;

/** With N = 1 and fallbacks, the restart of a key's only replica would repeat replies. */
function keyspacesWith(n: number, sloppy = false): KeyspaceRow[] {
  const majority = (n >> 1) + 1;
  return [{ ...LOGGED, prefix: 'k:', n, r: majority, w: majority, sloppy }, LOGGED];
}

async function restart(scenario: Scenario, machine: Machine, keyspaces: KeyspaceRow[]): Promise<void> {
  await scenario.waitFor(machine.drain());
  await scenario.waitFor(new Promise<void>((stopped) => machine.stop(stopped)));
  machine.options = { ...machine.options, keyspaces };
  machine.start();
  await scenario.until('a node to be ready', () => machine.node !== undefined && !machine.node.readiness.check());
  await scenario.advance(1_000);
}

for (const [before, after] of [
  [3, 1],
  [1, 3],
]) {
  test.serial(`under load, a rolling restart from N = ${before} to ${after} repeats no reply`, async (t) => {
    const { scenario } = await begin(t, 3, { isElastic: true }, keyspacesWith(before));
    const pipelines = new Pipelines(scenario, ['k:'], PAUSE_MS);
    await scenario.advance(2_000);
    for (const machine of scenario.machines) await restart(scenario, machine, keyspacesWith(after));
    t.deepEqual(await pipelines.end(), []);
  });
}

test.serial('a claim ends before a node with a lower N leads its keys', async (t) => {
  const { scenario, leadersAt } = await begin(t);
  const claimant = leadersAt(scenario.node(3));
  await scenario.advance(2_000);
  claimant.setClaims(['k:', 'other:']);
  const pipelines = new Pipelines(scenario, ['k:'], PAUSE_MS);
  await restart(scenario, scenario.node(1), keyspacesWith(1, true));
  t.deepEqual(await pipelines.end(), []);
  t.deepEqual(claimant.claimed, ['other:']);
});

test.serial('a slow node keeps the keys that it leads alone under its N', async (t) => {
  const { scenario, leadersAt } = await begin(t, 3, { isElastic: true }, keyspacesWith(1));
  await scenario.advance(2_000);
  leadersAt(scenario.node(3)).setSlow(true);
  const pipelines = new Pipelines(scenario, ['k:'], PAUSE_MS);
  for (const machine of scenario.machines.slice(0, 2)) await restart(scenario, machine, keyspacesWith(3));
  t.deepEqual(await pipelines.end(), []);
});
