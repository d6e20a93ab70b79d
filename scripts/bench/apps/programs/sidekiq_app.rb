# The Sidekiq application that external-queues.ts drives. Run as a program, it is the producer. Workers also load it.
require 'json'
require 'sidekiq/api'

Redis.silence_deprecations = true
JOB_LOG = File.open(ENV.fetch('JOB_LOG'), 'a')

# As in the other applications, the client has no time limit and never reconnects. It would hide a lost connection.
CONNECTION = { network_timeout: 3600, pool_timeout: 3600, reconnect_attempts: 0 }.freeze

class Record
  include Sidekiq::Worker

  def perform(id)
    sleep 0.05 while File.exist?(ENV.fetch('JOB_GATE'))
    JOB_LOG.syswrite("#{id}\n")
  end
end

Sidekiq.configure_server do |config|
  config.redis = CONNECTION.dup
  config.logger.level = Logger::WARN
  config.on(:startup) { JOB_LOG.syswrite("ready\n") }
  # Sidekiq would retry after an error of the server, which must not pass unnoticed.
  config.error_handlers << lambda do |error, _context|
    warn error.message
    exit!(1)
  end
end

class Producer
  def initialize(urls)
    @clients = urls.map { |url| Sidekiq::Client.new(Sidekiq::RedisConnection.create(url: url, **CONNECTION)) }
  end

  def enqueue(instance, priority, ids)
    @clients[instance].push_bulk('class' => Record, 'queue' => priority, 'args' => ids.map { |id| [id] }).size
  end

  def discard
    queue = Sidekiq::Queue.new('unattended')
    before = queue.size
    queue.clear
    [before, queue.size]
  end
end

if $PROGRAM_NAME == __FILE__
  producer = Producer.new(ARGV)
  $stdout.sync = true
  puts 'ready'.to_json
  $stdin.each_line { |line| puts producer.public_send(*JSON.parse(line)).to_json }
end
