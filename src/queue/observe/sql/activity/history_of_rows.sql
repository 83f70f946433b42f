select {id}, {queue}, {kind},
          case when {done} then 'succeeded' when {failed} then 'failed' end,
          {at}, {due}, {started}, {attempts},
          case when {failed} then ({error})::text end
   from {rows}
