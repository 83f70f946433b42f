# What the Ruby drivers share. The README here explains their commands.

require "json"
require "logger"
require "pg"

# It names no server, so libpq follows PGHOST, PGPORT, PGUSER and PGDATABASE. The pool opens on demand.
ENV["DATABASE_URL"] = "postgresql:///?pool=100"

module Kit
  module_function

  def report_start
    puts "started"
    $stdout.flush
  end

  def note(event, job)
    File.write(ENV.fetch("LEDGER"), "#{Time.now.to_f} #{event} #{job.fetch("id")}\n", mode: "a")
  end

  def run_job(job)
    note("began", job)
    sleep(ENV.key?("PEER_HOLD") ? 3600 : job.fetch("ms") / 1000.0)
    if rand < job.fetch("fail")
      note("failed", job)
      raise "the mail server refused the message"
    end
    note("done", job)
  end

  # Adds a job for each line of standard input, and returns their ids. Like a web server, it outlives a failure.
  def add_jobs
    report_start
    ids = []
    $stdin.each_line do |line|
      job = JSON.parse(line)
      begin
        ids << yield(job).to_s
        note("added", job)
      rescue StandardError => error
        warn error.message
      end
    end
    ids
  end

  # Connects Active Record without the rest of Rails.
  def connect
    ActiveRecord::Base.establish_connection
    ActiveRecord::Migration.verbose = false
  end

  # Starts the smallest Rails application, in production, for a library that is a Rails engine.
  def boot_rails(adapter)
    Rails.env = "production"
    application = Object.const_set(:Application, Class.new(Rails::Application))
    config = application.config
    config.load_defaults(Rails::VERSION::STRING.to_f)
    config.root = __dir__
    # A worker whose threads load code during their first jobs starts slowly, and can crash Ruby 3.1.
    config.eager_load = ARGV.fetch(0) == "work"
    config.cache_classes = true
    config.secret_key_base = "unused"
    config.logger = Logger.new($stderr)
    config.log_level = :fatal
    config.active_job.queue_adapter = adapter
    application.initialize!
    I18n.eager_load!
    ActiveRecord::Migration.verbose = false
    Object.const_set(:Task, Class.new(ActiveJob::Base) { def perform(job) = Kit.run_job(job) })
  end

  # Like `add_jobs`, through Active Job. It needs `boot_rails`.
  def add_active_jobs
    add_jobs { |job| Task.set(queue: job["kind"]).perform_later(job).provider_job_id }
  end

  # The path of a file in the `lib` folder of a library that is loaded.
  def library_file(path)
    $LOAD_PATH.map { |folder| File.join(folder, path) }.find { |file| File.exist?(file) } or
      raise "#{path} is not in Ruby's load path"
  end

  # Defines the migration class that a library's generator would write from this template.
  def load_migration(template)
    require "erb"
    version = "[#{ActiveRecord::Migration.current_version}]"
    source = ERB.new(File.read(library_file(template))).result_with_hash(migration_version: version)
    eval(source, TOPLEVEL_BINDING)
  end

  # Runs the command of the command line, and prints its answer as one line of JSON.
  def main(driver)
    command, *arguments = ARGV
    answer = driver.send(command, *arguments.map { |argument| JSON.parse(argument) })
    puts JSON.generate(answer) if %w[produce counts arrange].include?(command)
  end
end
