/** Histories of sites that are upgraded. */
import assert from 'node:assert/strict';
import { Upgrade } from '../../../cluster/upgrade/upgrade.js';
import { VERSION_BATCHES, VERSION_MAX, VERSION_SITES } from '../../../cluster/wire/versions.js';
import { byMode } from '../../run-mode.js';
import type { Machine } from '../machine.js';
import type { Scenario } from '../scenario.js';
import { stubGetter } from '../stub-method.js';
import { WideArea } from '../wide-area.js';
import { converge, expectAt, LOGGED, SINGLE, send, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

const OLD = { ...LOGGED, protocolVersionMax: VERSION_BATCHES };
const [FEW, MANY] = byMode([8, 32], [256, 1_024]);

async function upgrade(site: Scenario, machine: Machine, whileDown?: () => Promise<void>): Promise<void> {
  await site.waitFor(new Promise<void>((stopped) => machine.stop(stopped)));
  await whileDown?.();
  machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
  await site.small.open();
}

testHistories({
  'a link is refused in both directions until the last node is upgraded': {
    async run() {
      const area = new WideArea(1);
      const [a, b] = [await area.add('a', OLD), await area.add('b', SINGLE)];
      await send(a, 'incrby count 1');
      for (const machine of a.machines) {
        assert.match((await tryLink(a, b)) ?? 'linked', /upgrade/);
        assert.match((await tryLink(b, a)) ?? 'linked', /upgrade/);
        await upgrade(a, machine);
      }
      assert.equal(await tryLink(b, a), undefined);
      await converge(a, b);
      await expectAt([a, b], 'get count', '1');
    },
  },
  'a site without the protocol of links cannot link to a site of the next release': {
    async run() {
      const area = new WideArea(1);
      const a = await area.add('a', OLD);
      const b = await area.add('b', { ...SINGLE, protocolVersionMax: VERSION_SITES });
      assert.match((await tryLink(a, b)) ?? 'linked', /has not finished its upgrade/);
      assert.match((await tryLink(b, a)) ?? 'linked', /has not finished its upgrade/);
    },
    mutations: {
      'admission ignores an unfinished upgrade': (t) => stubGetter(t, Upgrade.prototype, 'supportsSites', true),
    },
  },
  [`${FEW} partitions and N=3 are upgraded, link to ${MANY} and N=5, and restart node by node under writes`]: {
    async run() {
      const area = new WideArea(1);
      const a = await area.add('a', { ...OLD, partitionCount: FEW });
      const keyspaces = [{ ...LOGGED.keyspaces[0], n: 5, r: 3, w: 3 }];
      const b = await area.add('b', { nodes: 5, partitionCount: MANY, keyspaces });
      let count = 0;
      const writeAt = async (...sites: readonly Scenario[]): Promise<void> => {
        for (let at = 0; at < 10; at++, count++) {
          for (const line of ['incrby count 1', 'hincrby hash sum 1', `rpush list ${count}`, `set key:${count} value`])
            assert.match(await send(sites[at % sites.length], line), /^[:+\d]/);
        }
      };
      for (const machine of a.machines) await upgrade(a, machine, () => writeAt(a));
      await a.until('the keys to be counted', () =>
        [...a.machines, ...b.machines].every(({ node }) => node?.replica.warm),
      );
      assert.equal(await tryLink(b, a), undefined);
      await converge(a, b);
      for (const machine of a.machines) {
        await writeAt(a, b);
        await upgrade(a, machine, () => writeAt(a, b));
      }
      await converge(a, b);
      for (const line of ['get count', 'hget hash sum']) await expectAt([a, b], line, `${count}`);
      await expectAt([a, b], 'llen list', `:${count}`);
      for (let at = 0; at < count; at++) await expectAt([b], `get key:${at}`, 'value');
    },
  },
});
