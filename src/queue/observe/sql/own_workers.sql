select name, ledger, host, pid, version, started_at, seen_at, array[{counters}] as counters, array[{times}] as times,
       budget, reconnects,
       -- Older schemas lack these columns.
       array(select left(t.name, 200) from jsonb_array_elements_text(whole -> 'types') t(name) limit {most_types}) as types,
       (whole ->> 'backend')::int as backend
from (select * from pgwake.workers
      where ledger = {QUEUE_NAME} and seen_at > now() - interval '1 hour' and isfinite(seen_at) and isfinite(started_at)
      order by seen_at desc limit {most}) w,
     lateral (select to_jsonb(w) offset 0) j(whole)
order by name
