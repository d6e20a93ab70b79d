import test from 'ava';
import { orderClassOf, RELEASE } from '../../../../../server/protocol/catalog/order-class.js';
import { commands } from '../../acl/fixtures.js';

test('every command that can delete a lock waits for the writes before it', (t) => {
  const deleting = commands.all.filter(
    ({ row }) => ['string', 'generic'].includes(row.group) && /del|unlink/.test(row.name),
  );
  t.is(deleting.length, 5);
  for (const { row } of deleting) t.is(orderClassOf(row), RELEASE, row.name);
});
