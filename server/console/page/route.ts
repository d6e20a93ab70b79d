/**
 * The current view and its parameters. Kept in the URL fragment, so that links can be shared and the back button works.
 */
import { useEffect, useState } from 'preact/hooks';
import type { NamedKey } from '../../monitoring/cluster/report-fields.js';
import { escaped } from '../../types/view/escaping.js';

export type Route = Readonly<Record<string, string | undefined>>;

export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener('hashchange', follow);
    // An effect runs some time after the first render, and the fragment may have changed meanwhile.
    follow();
    return () => removeEventListener('hashchange', follow);
  }, []);
  return Object.fromEntries(new URLSearchParams(hash.slice(1)));
}

export function linkTo(route: Route): string {
  const given = Object.entries(route).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]]));
  return `#${new URLSearchParams(given)}`;
}

export function goTo(route: Route): void {
  location.hash = linkTo(route);
}

export function linkToKey({ db, key }: NamedKey, from: Route = {}): string {
  return linkTo({ ...from, view: 'keys', db: String(db), key: escaped(key) });
}
