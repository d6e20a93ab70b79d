/** Redis 8.8, whose behaviour the tests expect. */
import { RedisProcess } from './redis-process.js';

export class Reference {
  private constructor(private readonly redis: RedisProcess) {}

  static async open(_name: string, redisOptions: readonly string[] = []): Promise<Reference> {
    return new Reference(await RedisProcess.start(redisOptions, process.env.REDIS_8_SERVER));
  }

  observe<T>(_input: unknown, run: (port: number) => Promise<T>): Promise<T> {
    return run(this.redis.port);
  }

  close(): Promise<void> {
    return this.redis.stop();
  }
}
