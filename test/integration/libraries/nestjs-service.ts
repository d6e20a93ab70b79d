/** A NestJS inventory service. Legacy decorators are not enabled in the compiler, so they are called as functions. */
import { Controller, type INestMicroservice, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, MessagePattern, type RedisOptions, RpcException, Transport } from '@nestjs/microservices';
import { from, type Observable } from 'rxjs';

export class Stock {
  readonly sold: string[] = [];

  count(goods: readonly string[]): number {
    if (goods.includes('unicorn')) throw new RpcException('there are no unicorns');
    return goods.length;
  }

  list(goods: readonly string[]): Observable<string> {
    return from(goods);
  }

  sell(name: string): void {
    this.sold.push(name);
  }
}

function decorate(name: 'count' | 'list' | 'sell', decorator: MethodDecorator): void {
  const descriptor = Object.getOwnPropertyDescriptor(Stock.prototype, name);
  if (descriptor !== undefined) decorator(Stock.prototype, name, descriptor);
}

decorate('count', MessagePattern('count'));
decorate('list', MessagePattern({ command: 'list' }));
decorate('sell', EventPattern('sold'));
Controller()(Stock);

class StockModule {}
Module({ controllers: [Stock] })(StockModule);

export function startStock(options: RedisOptions['options']): Promise<INestMicroservice> {
  return NestFactory.createMicroservice(StockModule, { transport: Transport.REDIS, options, logger: false });
}
