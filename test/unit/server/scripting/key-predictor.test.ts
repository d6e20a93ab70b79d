import test from 'ava';
import { bytesOfText } from '../../../../cluster/bytes/short-bytes.js';
import { KeyPredictor } from '../../../../server/scripting/key-predictor.js';

type Names = readonly string[];

function lacked(usual: KeyPredictor, keys: Names, args: Names, missing: Names, script = 's'): void {
  const expected = usual.predict(script, keys, args.map(bytesOfText));
  expected.recordMissing(missing);
  expected.finish(() => false);
}

/** What a call of the script that has used none of it was expected to use. */
function expected(usual: KeyPredictor, keys: Names, args: Names, script = 's'): Names {
  const { names, finish } = usual.predict(script, keys, args.map(bytesOfText));
  finish(() => false);
  return names;
}

test('a key that a script has lacked twice is expected, for other keys and arguments too', (t) => {
  const usual = new KeyPredictor();
  lacked(usual, ['q:', 'q:1'], ['7'], ['q:1:lock', 'q:7:data']);
  t.deepEqual(expected(usual, ['q:', 'q:1'], ['7']), []);
  lacked(usual, ['q:', 'q:2'], ['8'], ['q:2:lock', 'q:8:data']);
  t.deepEqual(expected(usual, ['r:', 'r:5'], ['9']), ['r:5:lock', 'r:9:data']);
  t.deepEqual(expected(usual, ['r:', 'r:5'], ['9'], 'other'), []);
});

test('a name may share only the beginning of a key', (t) => {
  const usual = new KeyPredictor();
  for (const id of ['x', 'y']) lacked(usual, ['q:wait', 'q:id'], [id], [`q:${id}:lock`, 'q:later']);
  t.deepEqual(expected(usual, ['r:wait', 'r:id'], ['z']), ['r:z:lock', 'r:later']);
  t.deepEqual(expected(usual, ['r:other', 'r:id'], ['z']), [], 'the key is another one');
});

test('an argument or a number may be joined to a key', (t) => {
  const usual = new KeyPredictor();
  for (const user of ['ann', 'bob'])
    lacked(usual, ['carts'], [user, '7'], [`carts:${user}:total`, 'carts:7', 'carts.log']);
  t.deepEqual(expected(usual, ['orders'], ['eve', '9']), ['orders:eve:total', 'orders:9', 'orders.log']);
  for (const job of [4, 5]) lacked(usual, ['q'], [], [`q:${job}`], 'jobs');
  t.deepEqual(expected(usual, ['q'], [], 'jobs'), ['q:6']);
});

test('numbers follow on the last ones, for each of several calls at a time', (t) => {
  const usual = new KeyPredictor();
  for (const job of [4, 5]) lacked(usual, ['q:wait'], [], [`q:${job}`, `q:${job}:lock`]);
  const [first, second] = [usual.predict('s', ['q:wait'], []), usual.predict('s', ['q:wait'], [])];
  t.deepEqual(
    [first.names, second.names],
    [
      ['q:6', 'q:6:lock'],
      ['q:7', 'q:7:lock'],
    ],
  );
  first.finish(() => true);
  second.finish(() => false);
  t.deepEqual(expected(usual, ['q:wait'], []), ['q:7', 'q:7:lock'], 'nobody has used 7');
  lacked(usual, ['q:wait'], [], ['q:90']);
  t.deepEqual(expected(usual, ['q:wait'], []), ['q:91', 'q:7:lock']);
  t.deepEqual(expected(usual, ['r:wait'], []), [], 'of another queue no number is known');
});

test('names that never come again, and those that follow from nothing, are not expected', (t) => {
  const usual = new KeyPredictor();
  for (let at = 0; at < 300; at++) lacked(usual, ['q:'], [], [`q:x${at}`, 'elsewhere', 'q:events']);
  t.deepEqual(expected(usual, ['q:'], []), ['q:events']);
});

test('a script that is called otherwise gets what can be made', (t) => {
  const usual = new KeyPredictor();
  for (let i = 0; i < 2; i++) lacked(usual, ['a', 'b'], ['x'], ['b:x', 'a:y']);
  t.deepEqual(expected(usual, ['a'], []), ['a:y']);
  t.deepEqual(expected(usual, ['a', 'a:y'], ['z']), ['a:y:z'], 'what is named already is not added');
});

test('only so many scripts are remembered', (t) => {
  const usual = new KeyPredictor();
  for (let i = 0; i < 2; i++) lacked(usual, ['k'], [], ['k:y'], 'first');
  for (let i = 0; i < 1_000; i++) lacked(usual, ['k'], [], ['k:y'], `script ${i}`);
  t.deepEqual(expected(usual, ['k'], [], 'first'), []);
});
