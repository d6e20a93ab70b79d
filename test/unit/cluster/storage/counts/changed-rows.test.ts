import test from 'ava';
import { ChangedRows } from '../../../../../cluster/storage/counts/changed-rows.js';
import { promotedBytes } from '../../../heap-bytes.js';

test('cleared names are not promoted to the old generation', async (t) => {
  const changed = new ChangedRows();
  const promoted = await promotedBytes(() => {
    for (let batch = 0; batch < 1000; batch++) {
      for (let row = 0; row < 1000; row++) changed.add(`${batch}:${row}`);
      changed.clear();
    }
  });
  t.is(changed.size, 0);
  t.true(promoted < 5_000_000, `${promoted} bytes`);
});
