# delayed_job: its own migration, client and worker. A job is ready if the library's own claim would get it.

require_relative "app"

class ReportJob < ActiveJob::Base
  def perform; end
end

def finish
  [Send.new, Send.new, Fail.new, Fail.new, Fail.new].each { |job| enqueue(job) }
  work
end

def hold
  ids = Array.new(2) { enqueue(Send.new).id.to_s }
  ids.each { |id| Thread.new { worker("holder #{id}").work_off(1) } }
  Timeout.timeout(60) do
    sleep 0.1 until (ids.map { |id| "#{id} start" } - File.readlines(ENV.fetch("PEER_RUNS"), chomp: true)).empty?
  end
  puts JSON.generate(holding: ids)
  $stdout.flush
  sleep
end

def wait
  5.times { enqueue(Send.new) }
  enqueue(Send.new, run_at: 1.hour.from_now)
  ReportJob.set(wait: 1.hour).perform_later
  Fail.new.delay(run_at: 1.hour.from_now).perform
  Fail.delay(run_at: 1.hour.from_now).new
  {}
end

def counts
  failed, alive = Delayed::Job.all.partition(&:failed?)
  ready = Delayed::Job.ready_to_run("nobody", Delayed::Worker.max_run_time).count
  running = alive.count(&:locked_by)
  { ready:, running:, failed: failed.size, scheduled: alive.size - ready - running }
end

main
