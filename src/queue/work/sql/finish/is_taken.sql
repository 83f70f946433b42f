-- Tokens aren't indexed, so the leases of a lost claim are found by their end, which is roughly known.
{until} <= now() + make_interval(secs => {LEASE_S})
    and {until} >= now() + make_interval(secs => {LEASE_S} - {SENT_AGO_S} - {clock_step}) and {is_own}
