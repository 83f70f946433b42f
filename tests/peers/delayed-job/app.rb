# delayed_job on Active Record, its jobs, and the commands that both scripts of the driver share.

require "active_record"
require "active_job"
require "delayed_job_active_record"
require "erb"
require "json"

ActiveRecord::Base.establish_connection(ENV.fetch("DATABASE_URL"))
ActiveRecord::Migration.verbose = false
ActiveJob::Base.queue_adapter = :delayed_job
ActiveJob::Base.logger = Logger.new(nil)
Delayed::Worker.destroy_failed_jobs = false
Delayed::Worker.default_queue_name = "mail"

# The log of runs names a job by its label if it has one, otherwise by its id.
Send = Struct.new(:label, :max_attempts) do
  def before(job) = @id = job.id

  def perform
    raise "it does not work" if ARGV[0] == "arrange"

    File.write(ENV.fetch("PEER_RUNS"), "#{label || @id} start\n", mode: "a")
    sleep if ENV["PEER_HOLD"] == "1"
  end
end

class Fail
  def max_attempts = 1
  def perform = raise("it does not work")
end

def enqueue(...) = Delayed::Job.enqueue(...)

def worker(name = "peer") = Delayed::Worker.new(quiet: true).tap { |worker| worker.name = name }

# Runs the migration that the library's generator writes.
def migrate
  gem = Gem.loaded_specs.fetch("delayed_job_active_record").full_gem_path
  template = ERB.new(File.read("#{gem}/lib/generators/delayed_job/templates/migration.rb"))
  eval(template.result_with_hash(migration_version: "[#{ActiveRecord::Migration.current_version}]"), TOPLEVEL_BINDING)
  CreateDelayedJobs.migrate(:up)
  {}
end

def work(*)
  worker.work_off
  {}
end

# Runs the command of the command line, and prints its answer as one line of JSON.
def main = puts(JSON.generate(send(*ARGV)))
