# delayed_job's migration, client and worker, on Active Record. Each kind of job has its own queue.

# Debian's delayed_job needs Debian's Rails. RUBYLIB may hold a newer one for the other libraries.
$LOAD_PATH.reject! { |folder| ENV.fetch("RUBYLIB", "").split(":").include?(folder) }

require_relative "kit"
require "active_record"
require "delayed_job_active_record"

Task = Struct.new(:job) do
  def perform = Kit.run_job(job)
end

module Driver
  module_function

  def install
    Kit.load_migration("generators/delayed_job/templates/migration.rb")
    CreateDelayedJobs.migrate(:up)
  end

  def produce
    Kit.add_jobs { |job| Delayed::Job.enqueue(Task.new(job), queue: job["kind"]) }
  end

  # A worker runs one job at a time, so each queue gets several processes.
  def work(worker)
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
end

Kit.connect
Kit.main(Driver)
