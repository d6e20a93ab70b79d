import assert from 'node:assert/strict';
import test from 'ava';
import { type Element, encodeCollection } from '../../../../cluster/versioning/collection.js';
import { ElementList } from '../../../../cluster/versioning/element-list.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { ACTORS } from './objects.js';

const clock = new Map(ACTORS.map((actor) => [actor, 100]));
const encode = (elements: Element[]) => encodeCollection({ type: 'hash', clock, elements });

test('a list of encoded elements behaves like an array of decoded ones', (t) => {
  for (let seed = SEED; seed < SEED + byMode(60, 600); seed++) {
    const random = new Prng(seed);
    const names = Array.from({ length: random.between(1, 60) }, (_, at) => 'n'.repeat(at * 3));
    const elementOf = (name: string): Element => ({
      name,
      value: Buffer.alloc(
        random.chance(0.03) ? 16_383 + random.below(2) : random.pick([0, 5, 127, 128]),
        random.below(256),
      ),
      dot: { actor: random.pick(ACTORS), counter: random.between(1, 100) },
      expiryMs: random.pick([0, 0, 0, 1, 2]),
    });
    const [stored, flushedUpTo] = [names.map(elementOf), random.pick([0, 20])];
    const keeps = ({ dot, expiryMs }: Element) => dot.counter > flushedUpTo && expiryMs !== 1;
    const [list, model] = [ElementList.open(encode(stored), flushedUpTo, keeps), stored.filter(keeps)];
    for (let left = random.below(80); left > 0; left--) {
      const element = elementOf(random.pick(names));
      const [at, place] = [model.findIndex(({ name }) => name === element.name), random.between(0, model.length)];
      assert.deepEqual([list.indexOf(element.name), list.get(element.name)], [at, model[at]], `seed ${seed}`);
      if (at < 0) {
        list.insert(place, element);
        model.splice(place, 0, element);
      } else if (random.chance(0.5)) {
        list.replace(at, element);
        model[at] = element;
      } else {
        list.remove(at);
        model.splice(at, 1);
      }
    }
    t.true(list.reencode(clock)?.equals(encode(model)), `seed ${seed}`);
  }
});
