# GoodJob's migration, client and worker, in a Rails application. Each kind of job has its own queue.

require_relative "kit"
require "rails"
require "active_record/railtie"
require "active_job/railtie"
require "good_job"

Kit.boot_rails(:good_job)

module Driver
  module_function

  def install(_setup)
    Kit.load_migration("generators/good_job/templates/install/migrations/create_good_jobs.rb.erb")
    CreateGoodJobs.migrate(:up)
  end

  def produce
    GoodJob::Job.new # loads the model before the first job
    Kit.add_active_jobs
  end

  # Each queue gets its own pool of threads.
  def work(worker)
    pools = worker["kinds"].map { |kind| "#{kind}:#{worker["concurrency"]}" }
    GoodJob.configuration.options[:queues] = pools.join(";")
    stopping = false
    trap("TERM") { stopping = true }
    GoodJob.capsule.start
    Kit.report_start
    sleep 0.1 until stopping || GoodJob.capsule.shutdown?
    GoodJob.capsule.shutdown(timeout: GoodJob.configuration.shutdown_timeout)
  end
end

Kit.main(Driver)
