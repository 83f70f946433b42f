select * from (
({selects})
) l(id, token, holder, kind, until, attempts, most, queue, started, expiries, hint, timeout, unlocked, beat, due){merging}
