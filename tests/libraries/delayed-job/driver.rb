# delayed_job's migration, client and worker, on Active Record. Each kind of job has its own queue.

# Debian's delayed_job needs Debian's Rails. RUBYLIB may hold a newer one for the other libraries.
$LOAD_PATH.reject! { |folder| ENV.fetch("RUBYLIB", "").split(":").include?(folder) }

require_relative "kit"
require "active_job"
require "active_record"
require "delayed_job_active_record"

Task = Struct.new(:job) do
  def max_attempts = job["attempts"]
  def perform = Kit.run_job(job)
end

ActiveJob::Base.queue_adapter = :delayed_job
ActiveJob::Base.logger = Logger.new(nil)

class ActiveTask < ActiveJob::Base
  def perform(job) = Kit.run_job(job)
end

module Driver
  module_function

  def install(_setup)
    Kit.load_migration("generators/delayed_job/templates/migration.rb")
    CreateDelayedJobs.migrate(:up)
  end

  # Each form of a job has another kind of handler in its row.
  def add(job)
    queue = job["kind"]
    run_at = job["delay"].seconds.from_now
    case job["form"]
    when 1 then ActiveTask.set(queue:, wait_until: run_at).perform_later(job).provider_job_id
    when 2 then Task.new(job).delay(queue:, run_at:).perform.id
    when 3 then ActiveTask.delay(queue:, run_at:).perform_now(job).id
    else Delayed::Job.enqueue(Task.new(job), queue:, run_at:).id
    end
  end

  def produce
    Kit.add_jobs { |job| add(job) }
  end

  # A worker runs one job at a time, so each queue gets several processes.
  def work(worker)
    Delayed::Worker.destroy_failed_jobs = false if worker["keeps_failed"]
    Delayed::Worker.before_fork
    (worker["kinds"] * worker["concurrency"]).each do |kind|
      fork do
        Delayed::Worker.after_fork
        Delayed::Worker.new(queues: [kind], quiet: true).start
      end
    end
    # The workers get the signal, too. This process only waits for them.
    trap("TERM", "IGNORE")
    Kit.report_start
    Process.waitall
  end

  # A job is ready if the library's own claim would get it.
  def counts(_kinds)
    failed, alive = Delayed::Job.all.partition(&:failed?)
    ready = Delayed::Job.ready_to_run("nobody", Delayed::Worker.max_run_time).count
    running = alive.count(&:locked_by)
    { ready:, running:, failed: failed.size, scheduled: alive.size - ready - running }
  end
end

Kit.connect
Kit.main(Driver) if $PROGRAM_NAME == __FILE__
