/** Histories of sites that are upgraded. */
import assert from 'node:assert/strict';
import { encode, prefixed } from '../../../cluster/bytes/codecs.js';
import { READS_ALL_ROWS, UPGRADE_STAGE, type UpgradeStage } from '../../../cluster/sites/calls.js';
import { CallHandlers } from '../../../cluster/sites/rpc.js';
import { VERSION_MAX, VERSION_MIN } from '../../../cluster/wire/versions.js';
import { byMode } from '../../run-mode.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';
import { WideArea } from '../world/wide-area.js';
import { converge, expectAt, LOGGED, linkedSites, restartAll, SINGLE, send, sitesOf, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

const OLD = { ...LOGGED, protocolVersionMax: VERSION_MIN };
const [FEW, MANY] = byMode([8, 32], [256, 1_024]);

async function upgrade(site: Scenario, machine: Machine, whileDown?: () => Promise<void>): Promise<void> {
  await site.waitFor(new Promise<void>((stopped) => machine.stop(stopped)));
  await whileDown?.();
  machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
  await site.small.open();
}

testHistories({
  'the longest value is that of earlier releases until all nodes of all sites are upgraded': {
    async run() {
      const area = new WideArea(1);
      const a = await area.add('a', OLD);
      const b = await area.add('b', LOGGED);
      const sizes = { valueBytesMax: 16 * 2 ** 20, earlierValueBytesMax: 2 ** 20 };
      const limits = () => [...a.machines, ...b.machines].map(({ node }) => node?.valueBytesMax);
      for (const machine of [...a.machines, ...b.machines]) machine.options = { ...machine.options, ...sizes };
      for (const site of [a, b]) await restartAll(site);
      await a.until('the keys to be counted', () =>
        [...a.machines, ...b.machines].every(({ node }) => node?.replica.warm),
      );
      assert.equal(await tryLink(b, a), undefined);
      for (const machine of a.machines) {
        await a.advance(5_000);
        assert.deepEqual(new Set(limits()), new Set([sizes.earlierValueBytesMax]));
        await upgrade(a, machine);
      }
      await a.advance(10_000);
      assert.deepEqual(new Set(limits()), new Set([sizes.valueBytesMax]));
    },
  },
  'a site of an earlier release gets no rows until every site can read them': {
    async run() {
      const [, a, b] = await linkedSites([SINGLE, SINGLE]);
      const { handle } = CallHandlers.prototype;
      let stage: UpgradeStage | undefined;
      CallHandlers.prototype.handle = function (this: CallHandlers<unknown>, bytes, from) {
        const isStage = bytes[0] === UPGRADE_STAGE.code;
        if (isStage && stage !== undefined) return Promise.resolve(encode(prefixed(0, UPGRADE_STAGE.response), stage));
        return handle.call(this, isStage || bytes[0] === READS_ALL_ROWS.code ? Buffer.of(255) : bytes, from);
      };
      try {
        await restartAll(a);
        await send(a, 'incrby count 1');
        for (stage of [undefined, 'upgrading', 'finalized'] as const) {
          await a.advance(20_000);
          // Both sites refuse here, and the reason is that of the one that was first.
          await a.until('the link to be refused', () => sitesOf(a).status()[0].delaysUpgrade);
          await expectAt([b], 'exists count', ':0');
        }
        stage = 'switched';
        await converge(a, b);
        await expectAt([b], 'get count', '1');
        assert(!sitesOf(a).status()[0].delaysUpgrade);
      } finally {
        CallHandlers.prototype.handle = handle;
      }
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
