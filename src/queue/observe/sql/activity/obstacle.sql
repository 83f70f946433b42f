{what} as what, {job} as job, {worker} as worker,
       {held_s} as held_s, coalesce(h.is_stuck, false) as is_stuck, ({is_free}) is true as is_free
