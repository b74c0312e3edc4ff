# The Sidekiq workload of bench_apps.py, which describes the arguments and the lines on stdin and stdout.
require "sidekiq"

ROLE, HOST, PORT, STEP, REPLICAS = ARGV
$stdout.sync = true
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: :warn)
Sidekiq.configure_client { |config| config.redis = { host: HOST, port: PORT.to_i } }

class BenchJob
  include Sidekiq::Worker
  LOCK = Mutex.new
  @@done = 0

  def perform(_number)
    LOCK.synchronize { puts "done" if ((@@done += 1) % STEP.to_i).zero? }
  end
end

def work
  require "sidekiq/cli"
  require "sidekiq/launcher"
  Sidekiq.options.merge!(queues: ["default"], concurrency: 10)
  Sidekiq.redis = { host: HOST, port: PORT.to_i }
  Sidekiq::Launcher.new(Sidekiq.options).run
  sleep
end

def produce
  Thread.abort_on_exception = true
  owed = Queue.new
  4.times do
    Thread.new do
      loop do
        number = owed.pop
        Sidekiq.redis do |redis|
          BenchJob.perform_async(number)
          redis.wait(REPLICAS.to_i, 0) unless REPLICAS == "0"
        end
      end
    end
  end
  $stdin.each_line { STEP.to_i.times { |number| owed << number } }
end

ROLE == "work" ? work : produce
