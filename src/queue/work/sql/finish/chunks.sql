select octet_length(p.bytes) as size, substring(p.bytes from n for {chunk}) as chunk
from (select {bytes} as bytes from {table} t
      -- Without OFFSET 0, the payload would be read and converted again for each chunk.
      where {is_leased} offset 0) p,
     lateral generate_series(1, greatest(octet_length(p.bytes), 1), {chunk}) n
