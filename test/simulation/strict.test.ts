import test from 'ava';
import { byMode, sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import type { Story } from './story.js';
import { judged, simulateStrict } from './strict.js';
import { StrictClients } from './strict-clients.js';
import { strictStory } from './strict-stage.js';

const SEEDS = byMode(1, 8);
const DURATION_MS = 5_000;
const SECOND_MS = 1_000;

test.serial('strict keys behave as on one server, under all faults', async (t) => {
  t.timeout(BUSY_MS);
  let done = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = await simulateStrict({ seed, durationMs: DURATION_MS });
    t.deepEqual(result.violations, [], `seed ${seed}`);
    done += result.done;
  }
  t.true(done > 100 * SEEDS);
});

const ORDINARY: Readonly<Record<string, (story: Story) => Promise<void>>> = {
  'a node joins': async (story) => story.join(),
  'a node leaves': async (story) => story.leave(story.node(1)),
  async 'one node after the other is stopped and started'(story) {
    for (const machine of story.machines) {
      await story.end(new Promise<void>((resolve) => machine.stop(resolve)));
      await story.pass(SECOND_MS / 5);
      machine.start();
      await story.until('the node', () => story.small.cluster.isWhole());
      await story.pass(SECOND_MS / 2);
    }
  },
};

for (const [what, happens] of sampledVariants(Object.entries(ORDINARY), 3)) {
  test.serial(`no request is refused while ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await strictStory({ nodes: 4, isElastic: true, jitterUs: 1_000 });
    const clients = new StrictClients(story.small);
    clients.begin(new Prng(1));
    await happens(story);
    await story.pass(byMode(1, 3) * SECOND_MS);
    t.deepEqual(await judged(story.small, clients), []);
    t.deepEqual([...clients.failures], []);
  });
}

const AWAY: Readonly<Record<string, (story: Story, lead: Machine) => void>> = {
  dead: (_story, lead) => lead.crash('power'),
  frozen: (_story, lead) => lead.freeze(10 * SECOND_MS * 1_000),
  'cut off': (story, lead) => story.cutOff(lead),
};

for (const [how, goes] of Object.entries(AWAY)) {
  test.serial(`a lead that is ${how} costs its keys about a second, and others nothing`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await strictStory({ nodes: 3 });
    const [its, other] = [1, 2].map((at) => story.keyLedBy(story.node(at)));
    for (const key of [its, other]) await story.run(story.node(3), 'set', key, '0');
    goes(story, story.node(1));
    const beganMs = story.nowMs;
    const waiting = story.command(story.node(3), 'incrby', its, '1');
    for (let count = 1; waiting.answer === undefined; count++) {
      const askedMs = story.nowMs;
      t.is(await story.run(story.node(3), 'incrby', other, '1'), `${count}`);
      t.is(await story.run(story.node(3), 'get', other), `${count}`);
      t.true(story.nowMs - askedMs < 150, `${story.nowMs - askedMs} simulated ms`);
    }
    t.is(waiting.answer, '1');
    t.true(story.nowMs - beganMs < 1.6 * SECOND_MS, `${story.nowMs - beganMs} simulated ms`);
  });
}
