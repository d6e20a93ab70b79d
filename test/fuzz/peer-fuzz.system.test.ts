/** Fuzzes the peer port for a few seconds, with and without the secret. `npm run fuzz` runs longer campaigns. */
import test from 'ava';
import { shortCampaign } from './short-campaign.js';

test('hostile peers, authenticated or not, harm neither a node nor its clients', async (t) => {
  t.timeout(600_000);
  await shortCampaign(t, 'peer');
});
