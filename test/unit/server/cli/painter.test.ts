import test from 'ava';
import { Painter } from '../../../../server/cli/painter.js';

function fakeOutput(isTTY: boolean, columns = 20, rows = 4) {
  const written: string[] = [];
  const write = (text: string): boolean => {
    written.push(text);
    return true;
  };
  return { written, output: { isTTY, columns, rows, write } };
}

test('the painter redraws a terminal from the top without clearing it, and restores it at the end', (t) => {
  const { written, output } = fakeOutput(true);
  const painter = new Painter(output);
  painter.paint(['one', 'two']);
  painter.paint(['1']);
  painter.end();
  t.deepEqual(written, [
    '\x1b[?1049h\x1b[?25l\x1b[Hone\x1b[K\r\ntwo\x1b[K\x1b[J',
    '\x1b[H1\x1b[K\x1b[J',
    '\x1b[?25h\x1b[?1049l1\n',
  ]);
});

test('output is truncated to the terminal size, so that nothing wraps or scrolls', (t) => {
  const { written, output } = fakeOutput(true, 5, 3);
  new Painter(output).paint(['123456', '12345', 'c', 'd']);
  t.deepEqual(
    written.map((text) => text.split('\x1b[H')[1]),
    ['1234…\x1b[K\r\n12345\x1b[K\r\n… 2 …\x1b[K\x1b[J'],
  );
});

test('without a TTY, frames are appended in full and without escape codes', (t) => {
  const { written, output } = fakeOutput(false, 2, 1);
  const painter = new Painter(output);
  painter.paint(['one', 'two']);
  painter.paint(['three']);
  painter.end();
  t.deepEqual(written, ['one\ntwo\n', '\nthree\n']);
});

test('the painter writes nothing at the end if it never painted', (t) => {
  const { written, output } = fakeOutput(true);
  new Painter(output).end();
  t.deepEqual(written, []);
});
