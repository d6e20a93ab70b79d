import { readFileSync } from 'node:fs';
import test from 'ava';
import { splitAtSection } from '../../../../../scripts/docs/markers.js';
import { SECTIONS } from '../../../../../scripts/docs/publish/sections/all.js';

test('every published section has its markers in its pages, and no figures of a trial', (t) => {
  for (const { name, pages } of SECTIONS)
    for (const page of Object.keys(pages))
      t.notRegex(splitAtSection(readFileSync(page, 'utf8'), name).content, /TRIAL/);
});
