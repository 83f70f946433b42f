(select kind, queue, case outcome when 'succeeded' then true when 'failed' then {death} end,
          {now} - ago, {now} - started, {now} - due, false
   from {logged} l(job, kind, queue, outcome, ago, due, started))
