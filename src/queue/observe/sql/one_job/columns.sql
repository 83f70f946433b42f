pgwake_state as state, {listed},
        {status} as status, {key} as key, {created} as created, {finished} as finished,
        case when pgwake_state = 'running' then {until} end as until,
        {payload}, {run_at} as run_at, {started} as started,
        case when pgwake_state = 'blocked' then {waits_for} end as waits_for,
        {full_error} as full_error, {worker} as worker
