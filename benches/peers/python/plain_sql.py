"""The server's limit: `drain batch=N sessions=N` only claims and finishes the jobs in pgwake's table.

It takes no expired leases, reads no payloads, and doesn't check a lease when it finishes.
"""

import asyncio
import signal
import sys

import asyncpg

CLAIM = """
with claimed as (
  update pgwake.jobs
  set status = 'running', attempts = attempts + 1, locked_by = 'plain', lease_token = (select gen_random_uuid()),
      locked_until = now() + interval '2 min'
  where ctid = any (array(
    select ctid from pgwake.jobs where status = 'ready' and run_at <= now()
    order by run_at, id limit $1 for update skip locked))
  returning ctid)
select array_agg(ctid)::text, count(*) from claimed
"""
FINISH = """
update pgwake.jobs
set status = 'done', finished_at = now(), locked_by = null, locked_until = null, lease_token = null
where ctid = any ($1::text::tid[])
"""
PLANS = {"jit": "off", "enable_seqscan": "off", "enable_bitmapscan": "off", "enable_sort": "off"}


async def drain(batch: int) -> int:
    connection = await asyncpg.connect(server_settings=PLANS)
    handled = 0
    while True:
        places, jobs = await connection.fetchrow(CLAIM, batch)
        if jobs == 0:
            await connection.close()
            return handled
        await connection.execute(FINISH, places)
        handled += jobs


async def main(words: list[str]) -> None:
    settings = dict(word.split("=") for word in words[1:])
    sessions = [drain(int(settings["batch"])) for _ in range(int(settings["sessions"]))]
    print(f"handled {sum(await asyncio.gather(*sessions))}", flush=True)


if __name__ == "__main__":
    # It ends by itself, and must still print its count.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    asyncio.run(main(sys.argv[1:]))
