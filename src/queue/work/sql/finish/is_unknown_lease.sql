-- Without a token column, a lost claim has the jobs that are leased to the worker, and that it doesn't know of.
{holder}::text = {HOLDER} and not exists (select from unnest({WANTED_IDS}, {TOKENS}) k(id, token)
      where k.id = {id}::text and k.token = {token})
