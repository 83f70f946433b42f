select count(*) as jobs from (select * from (
{earlier}
) a limit {LIMIT}) capped
