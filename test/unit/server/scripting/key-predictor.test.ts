import test from 'ava';
import { bytesOfText } from '../../../../cluster/bytes/short-bytes.js';
import { KeyPredictor } from '../../../../server/scripting/key-predictor.js';

type Names = readonly string[];

function recordMiss(predictor: KeyPredictor, keys: Names, args: Names, missing: Names, script = 's'): void {
  const predicted = predictor.predict(script, keys, args.map(bytesOfText));
  predicted.recordMissing(missing);
  predicted.finish(() => false);
}

/** Returns the keys predicted for one call of the script, and reports them all as unused. */
function predicted(predictor: KeyPredictor, keys: Names, args: Names, script = 's'): Names {
  const { names, finish } = predictor.predict(script, keys, args.map(bytesOfText));
  finish(() => false);
  return names;
}

test('an undeclared key pattern seen twice is predicted, also for other keys and arguments', (t) => {
  const predictor = new KeyPredictor();
  recordMiss(predictor, ['q:', 'q:1'], ['7'], ['q:1:lock', 'q:7:data']);
  t.deepEqual(predicted(predictor, ['q:', 'q:1'], ['7']), []);
  recordMiss(predictor, ['q:', 'q:2'], ['8'], ['q:2:lock', 'q:8:data']);
  t.deepEqual(predicted(predictor, ['r:', 'r:5'], ['9']), ['r:5:lock', 'r:9:data']);
  t.deepEqual(predicted(predictor, ['r:', 'r:5'], ['9'], 'other'), []);
});

test('a predicted key may share only a prefix with a declared key', (t) => {
  const predictor = new KeyPredictor();
  for (const id of ['x', 'y']) recordMiss(predictor, ['q:wait', 'q:id'], [id], [`q:${id}:lock`, 'q:later']);
  t.deepEqual(predicted(predictor, ['r:wait', 'r:id'], ['z']), ['r:z:lock', 'r:later']);
  t.deepEqual(predicted(predictor, ['r:other', 'r:id'], ['z']), [], 'the declared key has a different suffix');
});

test('a predicted key may append an argument or a number to a declared key', (t) => {
  const predictor = new KeyPredictor();
  for (const user of ['ann', 'bob'])
    recordMiss(predictor, ['carts'], [user, '7'], [`carts:${user}:total`, 'carts:7', 'carts.log']);
  t.deepEqual(predicted(predictor, ['orders'], ['eve', '9']), ['orders:eve:total', 'orders:9', 'orders.log']);
  for (const job of [4, 5]) recordMiss(predictor, ['q'], [], [`q:${job}`], 'jobs');
  t.deepEqual(predicted(predictor, ['q'], [], 'jobs'), ['q:6']);
});

test('sequence numbers are predicted consecutively for concurrent calls', (t) => {
  const predictor = new KeyPredictor();
  for (const job of [4, 5]) recordMiss(predictor, ['q:wait'], [], [`q:${job}`, `q:${job}:lock`]);
  const [first, second] = [predictor.predict('s', ['q:wait'], []), predictor.predict('s', ['q:wait'], [])];
  t.deepEqual(
    [first.names, second.names],
    [
      ['q:6', 'q:6:lock'],
      ['q:7', 'q:7:lock'],
    ],
  );
  first.finish(() => true);
  second.finish(() => false);
  t.deepEqual(predicted(predictor, ['q:wait'], []), ['q:7', 'q:7:lock'], '7 is still unused');
  recordMiss(predictor, ['q:wait'], [], ['q:90']);
  t.deepEqual(predicted(predictor, ['q:wait'], []), ['q:91', 'q:7:lock']);
  t.deepEqual(predicted(predictor, ['r:wait'], []), [], 'no sequence number is known for another queue');
});

test('one-off keys and keys unrelated to the inputs are not predicted', (t) => {
  const predictor = new KeyPredictor();
  for (let at = 0; at < 300; at++) recordMiss(predictor, ['q:'], [], [`q:x${at}`, 'elsewhere', 'q:events']);
  t.deepEqual(predicted(predictor, ['q:'], []), ['q:events']);
});

test('a call with different inputs gets only the predictions that can be derived from them', (t) => {
  const predictor = new KeyPredictor();
  for (let i = 0; i < 2; i++) recordMiss(predictor, ['a', 'b'], ['x'], ['b:x', 'a:y']);
  t.deepEqual(predicted(predictor, ['a'], []), ['a:y']);
  t.deepEqual(predicted(predictor, ['a', 'a:y'], ['z']), ['a:y:z'], 'declared keys are not predicted');
});

test('the predictor tracks a bounded number of scripts', (t) => {
  const predictor = new KeyPredictor();
  for (let i = 0; i < 2; i++) recordMiss(predictor, ['k'], [], ['k:y'], 'first');
  for (let i = 0; i < 1_000; i++) recordMiss(predictor, ['k'], [], ['k:y'], `script ${i}`);
  t.deepEqual(predicted(predictor, ['k'], [], 'first'), []);
});
