import { type AddressInfo, createServer } from 'node:net';
import test from 'ava';
import { PLAIN } from '../../../../../scripts/bench/throughput/plan.js';
import { runTransactions } from '../../../../../scripts/bench/throughput/transaction-load.js';

/** Starts a server that sends `reply` to each `EXEC`. Returns its port and a live transaction count. */
async function serve(reply: string) {
  const seen = { port: 0, transactions: 0 };
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (request) => {
      if (!request.toString('latin1').endsWith('EXEC\r\n')) return;
      seen.transactions++;
      // Split the reply into two chunks, as a network might.
      socket.write('+OK\r\n+QUEUED\r\n');
      setImmediate(() => socket.write(`+QUEUED\r\n${reply}`));
    });
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  seen.port = (server.address() as AddressInfo).port;
  return seen;
}

test('the transaction load sends the requested number of transactions', async (t) => {
  const seen = await serve('*2\r\n+OK\r\n+OK\r\n');
  const { operationsPerSecond } = await runTransactions(seen.port, PLAIN, 120);
  t.is(seen.transactions, 120);
  t.true(operationsPerSecond > 0);
});

test("a failed transaction aborts the run with the server's error", async (t) => {
  const { port } = await serve('-TRYAGAIN later\r\n');
  await t.throwsAsync(runTransactions(port, PLAIN, 120), { message: /TRYAGAIN later/ });
});

test('an error inside the reply to EXEC ends the run', async (t) => {
  const { port } = await serve('*2\r\n+OK\r\n-OOM full\r\n');
  await t.throwsAsync(runTransactions(port, PLAIN, 120), { message: /OOM full/ });
});
