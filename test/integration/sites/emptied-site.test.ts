import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { addLink, cartwheel, launchNode, SECRET, startSite, untilLogged } from './site-fixtures.js';

test('an emptied site reports its lost link in the log and in both tools, and the advice repairs it', async (t) => {
  const [fra, nyc] = [await startSite(t, 'fra'), await startSite(t, 'nyc')];
  await addLink(nyc, fra.linkPort);
  await nyc.node.kill();
  rmSync(nyc.dir, { recursive: true });
  mkdirSync(nyc.dir);
  writeFileSync(nyc.secretFile, SECRET);
  await launchNode(nyc.node);
  await untilLogged(nyc, /site fra keeps dialling.*link remove nyc --lost/);
  for (const tool of [['link', 'status'], ['status']]) {
    const { code, output } = await cartwheel(nyc, ...tool);
    t.is(code, 2);
    t.regex(output, /site fra keeps dialling/);
  }
  t.like(await cartwheel(fra, 'link', 'remove', 'nyc', '--lost'), { code: 0 });
  await addLink(nyc, fra.linkPort);
  t.like(await cartwheel(nyc, 'status'), { code: 0 });
});
