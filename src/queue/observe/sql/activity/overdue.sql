select count(*) as jobs, max(o.ago) as longest_s from (
  {sources}
) o(ago)
