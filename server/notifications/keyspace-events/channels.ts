/** Publishes an event on the channels that `notify-keyspace-events` selects, in Redis's formats. */

export type Publish = (channel: string, message: Buffer) => void;

/** The letters that select channels instead of event classes, and those among them that name hash fields. */
export const CHANNEL_LETTERS = /[KESTIV]/;
export const SUBKEY_LETTERS = /[STIV]/;

/** `key` and `fields` are binary strings. */
export interface Notification {
  readonly db: number;
  readonly name: string;
  readonly key: string;
  readonly fields: readonly string[];
}

export function publishOnChannels(letters: string, { db, name, key, fields }: Notification, publish: Publish): void {
  const send = (letter: string, kind: string, suffix: string, message: string): void => {
    if (letters.includes(letter)) publish(`__${kind}@${db}__:${suffix}`, Buffer.from(message, 'latin1'));
  };
  send('K', 'keyspace', key, name);
  send('E', 'keyevent', name, key);
  if (fields.length === 0) return;
  const list = fields.map((field) => `${field.length}:${field}`).join();
  send('S', 'subkeyspace', key, `${name}|${list}`);
  send('T', 'subkeyevent', name, `${key.length}:${key}|${list}`);
  // A newline separates the key from the field, so a key that contains one would be ambiguous.
  if (!key.includes('\n')) for (const field of fields) send('I', 'subkeyspaceitem', `${key}\n${field}`, name);
  send('V', 'subkeyspaceevent', `${name}|${key}`, list);
}
