/** Fuzzes the client port for a few seconds. `npm run fuzz` runs longer campaigns. */
import test from 'ava';
import { shortCampaign } from './short-campaign.js';

test('hostile clients harm neither a node nor its other clients', async (t) => {
  t.timeout(600_000);
  await shortCampaign(t, 'resp');
});
