import test from 'ava';
import type { KeyPair } from '../../../../server/types/comparison/key-reader.js';
import { compareDocuments } from '../../../../server/types/json/compare.js';

function compared(printed: string, items: string, stored: string, name = 'v') {
  const reader = (replies: Record<string, string>) => ({
    request: async (_command: string, path: string) => Buffer.from(replies[path] ?? '[]'),
  });
  const source = reader({ '.': `{${JSON.stringify(name)}:${printed}}`, [`$["${name}"][*]`]: items });
  return compareDocuments([source, reader({ '.': `{${JSON.stringify(name)}:${stored}}` })] as unknown as KeyPair);
}

test('an array of floats is compared by its exact items, if Redis prints it with fewer digits', async (t) => {
  t.is(await compared('[100.1]', '[100.125]', '[100.125]'), undefined);
  t.truthy(await compared('[100.1]', '[100.1]', '[100.125]'));
  t.truthy(await compared('[8192.0]', '[8192.0]', '[8190.0]'));
  t.is(await compared('[100.1]', '[100.125]', '[100.125]', 'a\nb'), undefined);
  t.truthy(await compared('[1.5]', '[1.5]', '[]', 'a\nb'));
});
