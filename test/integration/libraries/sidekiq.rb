# Enqueues Sidekiq jobs through one node and waits for a worker on another node to finish them. The worker also loads this file.
require 'sidekiq/api'

Redis.silence_deprecations = true

class Add
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.incrby('sidekiq sum', number) }
  end
end

class FailOnce
  include Sidekiq::Worker
  sidekiq_retry_in { 0 }

  def perform(name)
    raise 'once' if Sidekiq.redis { |redis| redis.setnx(name, 1) }

    Add.new.perform(1000)
  end
end

Sidekiq.configure_server { |config| config.average_scheduled_poll_interval = 1 }

if $PROGRAM_NAME == __FILE__
  first, second = ARGV.map { |port| "redis://127.0.0.1:#{port}" }
  Sidekiq.configure_client { |config| config.redis = { url: first } }
  Sidekiq::Client.push_bulk('class' => Add, 'args' => [[1]] * 100)
  Add.perform_in(0.1, 100)
  FailOnce.perform_async('failed once')
  worker = spawn({ 'REDIS_URL' => second }, 'sidekiq', '--require', File.expand_path(__FILE__), out: File::NULL)
  sleep 0.1 until Sidekiq.redis { |redis| redis.get('sidekiq sum') } == '1200'
  Process.kill('TERM', worker)
  Process.wait(worker)
  stats = Sidekiq::Stats.new
  abort "#{stats.processed} processed" unless [stats.processed, stats.failed, stats.enqueued] == [103, 1, 0]
end
