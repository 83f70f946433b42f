select {results},null
from {ranges}(
  select {keys_and_sums}
  from ({rows}) r{group_by}
) g where g.jobs > 0
