/** Histories of watched keys, caches, blocked clients, channels and function libraries across sites. */

import assert from 'node:assert/strict';
import { Slot } from '../../../cluster/executor/slot.js';
import { isElement } from '../../../cluster/ring/address.js';
import { SharedConfig } from '../../../cluster/sites/shared-config.js';
import { firstChange, type KeySnapshot, snapshotKey } from '../../../server/commands/key-state.js';
import { runProgram } from '../../../server/commands/program.js';
import type { Server } from '../../../server/commands/server.js';
import type { Scenario } from '../fixtures/scenario.js';
import { stubGetter, stubMethod } from '../fixtures/stub-method.js';
import { DB } from '../world/row-name.js';
import { caughtUp, converge, holdBack, linkedSites, nodeOf, SINGLE, send, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

function load(site: Scenario, name: string, code: string | undefined, flushes = false) {
  return site.waitFor(
    nodeOf(site).libraries.change(new Map([[name, code === undefined ? code : Buffer.from(code)]]), flushes),
  );
}

testHistories({
  'an older row aborts EXEC, invalidates caches and wakes a blocked client': {
    async run() {
      const [, a, b] = await linkedSites([
        { ...SINGLE, smallElementsMax: 0 },
        { nodes: 4, smallElementsMax: 0 },
      ]);
      const { node } = b.another(...b.primariesOf('list'));
      assert(node !== undefined);
      const [server, session] = [{ node, clock: node.clock } as unknown as Server, node.openSession()];
      const address = session.addressOf(DB, Buffer.from('list'));
      const exec = (snapshot: KeySnapshot) =>
        b.waitFor(
          new Promise((resolve) => {
            let outcome: unknown;
            session.transact(
              [{ address, reads: true }],
              (keys, end) =>
                runProgram(
                  keys,
                  () => firstChange(server, keys, [{ number: DB, address, ...snapshot }]),
                  (result) => {
                    outcome = result;
                    end();
                  },
                ),
              () => resolve(outcome),
            );
          }),
        );
      const events = new Set<string>();
      const release = holdBack(isElement);
      try {
        await send(a, 'rpush list job');
        await a.advance(1_000);
        const snapshot = (await b.waitFor(
          new Promise<unknown>((resolve) => runProgram(session, (keys) => snapshotKey(server, keys, address), resolve)),
        )) as KeySnapshot;
        await b.waitFor(
          node.tracking.begin({ written: (key) => !events.add(`invalidated ${key}`), allWritten: () => undefined }),
        );
        node.tracking.register([address.key]);
        await b.waitFor(
          node.blockedClients.begin({
            id: node.hybridClock.next(),
            type: 'list',
            addresses: () => [address],
            attempt: async () => {
              events.add('woken');
              return 'nothing';
            },
          }),
        );
        assert.equal(await exec(snapshot), 'done');
        events.clear();
        release();
        await converge(a, b);
        assert.equal(await exec(snapshot), 'changed');
        assert.deepEqual([...events].sort(), ['invalidated list', 'woken']);
      } finally {
        release();
      }
    },
    mutations: { 'WATCH compares only timestamps': (t) => stubGetter(t, Slot.prototype, 'rowChecksum', 0) },
  },

  'messages on linked channels arrive once and in order, and keyspace events stay': {
    async run() {
      const link = { isLinkedChannel: (channel: Buffer) => !channel.includes('local') };
      const [area, ...sites] = await linkedSites([0, 1, 2].map(() => ({ ...SINGLE, link })));
      const [a, b] = sites;
      const received = sites.slice(1).map((site) => {
        const messages: string[] = [];
        nodeOf(site).pubSub.serve({
          deliver: (_kind, channel) => messages.push(channel),
          receivers: () => 1,
          topics: () => [],
          compile: () => () => false,
        });
        return messages;
      });
      const publish = (channel: string) => nodeOf(a).pubSub.publish('channel', channel, Buffer.from('text'));
      for (const channel of ['one', 'local', '__keyevent@0__:set', 'two']) publish(channel);
      await a.advance(500);
      area.cut(a, b, 1_000);
      publish('three');
      await converge(...sites);
      assert.deepEqual(received, [
        ['one', 'two'],
        ['one', 'two', 'three'],
      ]);
    },
  },

  'function libraries replicate, the newest wins, and linking destroys none': {
    async run() {
      const [area, a] = await linkedSites([{}]);
      await load(a, 'lib', 'first');
      const [b, flushed] = [await area.add('b', SINGLE), await area.add('c', SINGLE)];
      await load(flushed, 'other', 'code', true);
      assert.match(`${await tryLink(flushed, a)}`, /delete or replace the function library lib of a/);
      const expectCode = async (code: string | undefined) => {
        await caughtUp(a, b);
        await a.advance(1_000);
        for (const { node } of [...a.machines, ...b.machines])
          assert.equal(node?.libraries.state.versions.get('lib')?.text?.toString(), code);
      };
      assert.equal(await tryLink(b, a), undefined);
      await expectCode('first');
      area.cut(a, b, 2_000);
      await load(a, 'lib', 'older');
      await a.advance(500);
      await load(b, 'lib', 'newer');
      await expectCode('newer');
      await load(b, 'lib', undefined);
      await expectCode(undefined);
    },
    mutations: {
      'libraries stay at their site': (t) => stubMethod(t, SharedConfig.prototype, 'pullFrom', async () => undefined),
    },
  },
});
