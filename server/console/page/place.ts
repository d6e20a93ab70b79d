/** Where on the page somebody is. It stands behind the `#` of the address, so that it can be sent to others, and "back" works. */
import { useEffect, useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { escaped } from '../readable.js';

export type Place = Readonly<Record<string, string | undefined>>;

export function usePlace(): Place {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return Object.fromEntries(new URLSearchParams(hash.slice(1)));
}

export function linkTo(place: Place): string {
  const given = Object.entries(place).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]]));
  return `#${new URLSearchParams(given)}`;
}

export function goTo(place: Place): void {
  location.hash = linkTo(place);
}

export function linkToKey({ db, key }: NamedKey, from: Place = {}): string {
  return linkTo({ ...from, view: 'keys', db: String(db), key: escaped(key) });
}
