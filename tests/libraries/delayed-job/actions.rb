# delayed_job: the cases in which pgwake's actions are compared with the library's own. See ../actions.rs.

require_relative "driver"

Delayed::Worker.destroy_failed_jobs = false
Delayed::Worker.default_queue_name = "mail"

# A retry gives a job a new id, so these jobs have labels. They fail while the cases are arranged.
Send = Struct.new(:label, :max_attempts) do
  def perform
    raise "it does not work" if ARGV[0] == "arrange"

    Kit.note("began", "id" => label)
  end
end

def enqueue(...) = Delayed::Job.enqueue(...)

def worker(name = "peer") = Delayed::Worker.new(quiet: true).tap { |worker| worker.name = name }

def action_case(action, call, job, runs, differs = {}, flags: [])
  label = job.payload_object.label
  {
    name: "#{action}: #{label}",
    pgwake: [action, job.id.to_s, *flags],
    library: [[call, job.id]],
    runs: { label => runs },
    differs: differs.transform_keys { |column| "delayed_jobs.#{column}" }
  }
end

def claimed(label)
  enqueue(Send.new(label))
  Delayed::Job.reserve(worker("holder of #{label}"))
end

def arrange(_version)
  Driver.install({})
  failed = enqueue(Send.new("failed", 1))
  backing_off = enqueue(Send.new("backing-off"))
  drain
  backing_off.reload.update!(run_at: 1.hour.from_now)
  live, expired = claimed("live"), claimed("expired")
  expired.update!(locked_at: 5.hours.ago)
  later = ->(label) { enqueue(Send.new(label), run_at: 1.hour.from_now) }
  kept = %i[id created_at last_error].to_h { |column| [column, "pgwake keeps the row"] }
  marked = { last_error: "pgwake marks it, so that a bulk retry leaves it alone" }
  uncounted = { attempts: "no attempt has failed", updated_at: "it stays the time of the last failure" }
  cases = [
    action_case("release", "clear_locks", live, 1, flags: ["--live"]),
    action_case("release", "clear_locks", expired, 1),
    action_case("retry", "enqueue", failed, 1, kept),
    action_case("give-up", "fail", enqueue(Send.new("ready")), 0, marked),
    action_case("give-up", "fail", later.call("scheduled"), 0, marked),
    action_case("run-now", "reschedule", later.call("later"), 1, uncounted),
    action_case("run-now", "reschedule", backing_off, 1, uncounted)
  ]
  { cases:, owners: { delayed_jobs: { job: "substring(t.handler from 'label: (\\S+)')", order: "t.id" } }, differs: {} }
end

def operate(calls)
  calls.each do |call, id|
    job = Delayed::Job.find(id)
    case call
    when "clear_locks" then Delayed::Job.clear_locks!(job.locked_by)
    when "enqueue" then enqueue(job.destroy.payload_object, queue: job.queue, priority: job.priority)
    when "fail" then job.fail!
    when "reschedule" then worker.reschedule(job, Delayed::Job.db_time_now)
    end
  end
end

def drain = worker.work_off

Kit.main(self)
