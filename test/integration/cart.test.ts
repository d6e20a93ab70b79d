import test from 'ava';
import { Redis } from 'ioredis';
import { testCarts } from './cart-scenarios.js';

const clients = new Map<number, Redis>();

test.after.always(() => {
  for (const client of clients.values()) client.disconnect();
});

testCarts('ioredis', (port, name, ...args) => {
  const client = clients.get(port) ?? new Redis(port, '127.0.0.1');
  clients.set(port, client);
  return client.call(name, args);
});
