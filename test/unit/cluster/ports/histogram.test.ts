import test from 'ava';
import { createHistogram, forEachBucket, valueAtRank } from '../../../../cluster/ports/histogram.js';

const valueMax = 2 ** 31;

for (const bucketsPerDoubling of [4, 8, 128, 256]) {
  test(`the integer lookup agrees with the library at ${bucketsPerDoubling} buckets per doubling`, (t) => {
    const histogram = createHistogram({ valueMax, bucketsPerDoubling }, 32);
    const [own, library] = [histogram, Object.getPrototypeOf(histogram)].map((it) =>
      it.countsArrayIndex.bind(histogram),
    );
    t.not(Reflect.get(histogram, 'countsArrayIndex'), Object.getPrototypeOf(histogram).countsArrayIndex);
    const values = [valueMax];
    for (let value = 0; value < valueMax; value = Math.floor(value * 1.01) + 1) values.push(value);
    for (let power = 1; power < valueMax; power *= 2) values.push(power - 1, power, power + 1);
    t.deepEqual(values.map(own), values.map(library));
  });

  test(`a doubling can be divided into exactly ${bucketsPerDoubling} buckets`, (t) => {
    const histogram = createHistogram({ valueMax, bucketsPerDoubling }, 32);
    for (let value = 1024; value < 2048; value++) histogram.recordValue(value);
    const counts: number[] = [];
    forEachBucket(histogram, (_, count) => counts.push(count));
    t.deepEqual(counts, new Array(bucketsPerDoubling).fill(1024 / bucketsPerDoubling));
  });
}

test('every rank selects its own sample', (t) => {
  const histogram = createHistogram({ valueMax, bucketsPerDoubling: 128 }, 32);
  for (let count = 1; count <= 100; count++) {
    histogram.recordValue(count);
    for (let rank = 1; rank <= count; rank++) t.is(valueAtRank(histogram, rank), rank);
  }
});
