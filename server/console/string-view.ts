import type { Input } from '../types/view/forms.js';
import type { KeyType } from '../types/view/key-type.js';
import { bytesOf, listOf } from '../types/view/replies.js';

const VALUE: readonly Input[] = [{ name: 'value', kind: 'text' }];

/** A string is its only element, and its values are its siblings. */
export const string: KeyType = {
  form: { name: 'string', title: 'String', element: 'value', creates: VALUE, adds: [], edits: VALUE },
  writer: 'SET',
  async read({ client, key }) {
    const siblings = listOf(listOf(await client.call('GET', key, 'CONTEXT'))[1]);
    return siblings.length === 0 ? undefined : siblings.map(bytesOf);
  },
  create: async ({ key }, [value]) => [['SET', key, value]],
  async edit({ client, key }, [value]) {
    // With `reconcile=siblings`, a plain `SET` would add a sibling.
    const [token] = listOf(await client.call('GET', key, 'CONTEXT'));
    return [['SET', key, value, 'CONTEXT', bytesOf(token), 'KEEPTTL']];
  },
};
