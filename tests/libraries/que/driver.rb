# Que's migration, client and worker, on Active Record. Each kind of job has its own queue.

require_relative "kit"
require "active_record"
require "que"

class Task < Que::Job
  def run(job) = Kit.run_job(job.stringify_keys)
end

module Driver
  module_function

  def install(_setup)
    Que.migrate!(version: Que::Migrations::CURRENT_VERSION)
  end

  def produce
    Kit.add_jobs { |job| Task.enqueue(job, job_options: { queue: job["kind"] }).que_attrs[:id] }
  end

  # All queues share the threads. A thread without a priority takes any job, as with `que --worker-count`.
  def work(worker)
    threads = worker["concurrency"] * worker["kinds"].size
    stopping = false
    trap("TERM") { stopping = true }
    locker = Que::Locker.new(queues: worker["kinds"], worker_priorities: Array.new(threads))
    Kit.report_start
    sleep 0.1 until stopping || locker.stopping?
    locker.stop!
  end
end

Kit.connect
Que.connection = ActiveRecord
Kit.main(Driver)
