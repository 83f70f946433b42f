(select h.job::text, {kind}, {queue}, {outcome},
          {at},
          {due},
          {started},
          h.attempts::int8, case when h.outcome::text in ('failed', 'retried') then h.error::text end
   from ({select}) h(job, queue, kind, outcome, at, due, started, attempts, error))
