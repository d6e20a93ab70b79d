/** A value can reach another site after its deadline, although its own site has replaced it in time. */
import assert from 'node:assert/strict';
import { linkedSites, nodeOf, SINGLE, send } from './linked-sites.js';
import { testHistories } from './test-histories.js';

testHistories({
  "another site's fields that arrive after their deadline emit no event": {
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      const events: string[] = [];
      for (const [name, site] of Object.entries({ a, b })) {
        nodeOf(site).onExpired(({ key }) => events.push(`${name} ${key}`));
        nodeOf(site).onFieldsExpired(({ key }) => events.push(`${name} ${key}`));
      }
      await send(a, 'hset late keep 1');
      await a.advance(1_000);
      area.cut(a, b, 3_000);
      await send(a, 'hsetex late px 500 fields 1 f v');
      await a.advance(20_000);
      assert.deepEqual([...new Set(events)], ['a late']);
    },
  },
});
