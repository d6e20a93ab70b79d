import test from 'ava';
import { AdmissionWindow } from '../../../../../server/net/connection/admission-window.js';
import { WINDOW } from '../../../../../server/net/connection/limits.js';

/** Each of `count` clients sends one command to a window at its lowest limit. */
function crowd(count: number) {
  const due: (() => void)[] = [];
  const window = new AdmissionWindow({ endOfTick: (work) => void due.push(work) }, { outstanding: 0 });
  while (window.limit !== WINDOW.min) window.adjust(1);
  const started: number[] = [];
  const clients = Array.from({ length: count }, (_, at) => ({
    resumeScheduled() {
      if (window.holds(this)) return;
      started.push(at);
      window.enter(this);
    },
  }));
  for (const client of clients) client.resumeScheduled();
  const endTick = () => {
    for (const work of due.splice(0)) work();
  };
  return { window, clients, started, endTick };
}

test('the admission window starts waiting clients in order, one for each command that ends', (t) => {
  const { window, clients, started, endTick } = crowd(50);
  window.withdraw(clients[WINDOW.min]);
  window.leave(clients[0]);
  window.leave(clients[1]);
  endTick();
  t.deepEqual(started.slice(WINDOW.min), [WINDOW.min + 1, WINDOW.min + 2]);
});

for (const lag of [0, 0.1, 1]) {
  test(`commands that never end do not close the admission window at a lag of ${lag}`, (t) => {
    const { window, started, endTick } = crowd(50);
    for (let sample = 0; sample < 300; sample++) {
      window.adjust(lag);
      endTick();
    }
    t.is(started.length, 50);
    t.is(window.limit, lag === 0 ? undefined : WINDOW.min);
  });
}

test('clients that were blocked before a lag do not close the admission window', (t) => {
  const window = new AdmissionWindow({ endOfTick: () => undefined }, { outstanding: 300 });
  window.adjust(1);
  t.false(window.holds({ resumeScheduled: () => undefined }));
});
