-- Sends one wake-up for each queue in which a job became ready.
woke as (
  select pg_notify(w.channel, w.payload) from (
    select ({channel})::text as channel, min(({payload})::text) as payload
    from target g where exists (select from freed) and g.pgwake_outcome is null
    group by 1, {queue}
  ) w where {WAKE}
)
