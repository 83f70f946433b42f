-- Payloads with the name or the value that was searched for are among them.
with pgwake_sample(start) as (select {text} from {from}{order} limit 5000)
(select {payload} as payload from pgwake_sample where strpos(start, {FIELD_NAME}) > 0 limit 100)
union all (select {payload} as payload from pgwake_sample where strpos(start, {FIELD_VALUE}) > 0 limit 100)
union all (select {payload} as payload from pgwake_sample where true limit 100)
