(select {kind}, {queue}, {outcome}, date_part('epoch', {end}), {started}, {added}, {is_due_time}
   -- The sums use each column several times, and mustn't work it out again.
   from {rows} offset 0)
