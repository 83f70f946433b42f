-- `leases.sql` names them. A name here could capture one in the profile's order.
{id}, {token}, {holder}, {kind},
       {until}, {attempts}, {most}, {queue},
       {started}, {expiries} as expiries,
       {hint}, ({timeout})::float8, ({unlocked})::bool,
       {beat}, {due} as due
