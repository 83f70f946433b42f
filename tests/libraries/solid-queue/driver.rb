# Solid Queue's schema, client and supervisor, in a Rails application. Each kind of job has its own queue.

require_relative "kit"
require "rails"
require "active_record/railtie"
require "active_job/railtie"
require "solid_queue"

Kit.boot_rails(:solid_queue)

module Driver
  module_function

  def install(_setup)
    load Kit.library_file("generators/solid_queue/install/templates/db/queue_schema.rb")
  end

  def produce
    [SolidQueue::Job, SolidQueue::ReadyExecution].each(&:new) # loads the models before the first job
    Kit.add_active_jobs
  end

  # The supervisor forks a dispatcher, and a worker for each queue.
  def work(worker)
    workers = worker["kinds"].map { |kind| { queues: kind, threads: worker["concurrency"] } }
    SolidQueue.on_start { Kit.report_start }
    SolidQueue::Supervisor.start(workers:, dispatchers: [{}], skip_recurring: true)
  end
end

Kit.main(Driver)
