/** `npm run docs`: regenerates the documentation tables that are derived from the code. */
import { readFileSync, writeFileSync } from 'node:fs';
import { PAGES, withTables } from './tables.js';

for (const page of Object.keys(PAGES)) {
  const before = readFileSync(page, 'utf8');
  const after = withTables(page, before);
  if (after !== before) writeFileSync(page, after);
  console.log(after === before ? `${page} is up to date.` : `${page} was updated.`);
}
