import { type AddressInfo, createServer } from 'node:net';
import test from 'ava';
import { PLAIN } from '../../../../../scripts/bench/throughput/plan.js';
import { runTransactions } from '../../../../../scripts/bench/throughput/transaction-load.js';

/** A server that gives this answer to each `EXEC`. Its port, and how many it has got. */
async function serve(answer: string) {
  const seen = { port: 0, transactions: 0 };
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (request) => {
      if (!request.toString('latin1').endsWith('EXEC\r\n')) return;
      seen.transactions++;
      // In two pieces, as a network may deliver it.
      socket.write('+OK\r\n+QUEUED\r\n');
      setImmediate(() => socket.write(`+QUEUED\r\n${answer}`));
    });
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  seen.port = (server.address() as AddressInfo).port;
  return seen;
}

test('as many transactions are sent as were asked for', async (t) => {
  const seen = await serve('*2\r\n+OK\r\n+OK\r\n');
  const { operationsPerSecond } = await runTransactions(seen.port, PLAIN, 120);
  t.is(seen.transactions, 120);
  t.true(operationsPerSecond > 0);
});

test('a transaction that fails ends the run with what the server said', async (t) => {
  const { port } = await serve('-TRYAGAIN later\r\n');
  await t.throwsAsync(runTransactions(port, PLAIN, 120), { message: /TRYAGAIN later/ });
});

test('an error inside the reply to EXEC ends the run', async (t) => {
  const { port } = await serve('*2\r\n+OK\r\n-OOM full\r\n');
  await t.throwsAsync(runTransactions(port, PLAIN, 120), { message: /OOM full/ });
});
