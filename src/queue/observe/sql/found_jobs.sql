-- Types and errors are cut only for the jobs within the limit.
(select b.state, b.id, {kind} as kind, b.due, b.attempts, b.most, b.holder, {error} as error, b.expiries,
        b.ended, b.started, date_part('epoch', now() - b.began) as running_s, b.pgwake_recency as recency
 from (select {word} as state, {listed},
       {ended} as ended, {started} as started, {began} as began,
       coalesce({ended}, {added}, {run_at}) as pgwake_recency
       from {rows}{order} limit {LIMIT}) b)
