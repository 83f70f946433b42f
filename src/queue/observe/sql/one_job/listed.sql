{id} as id, {kind} as kind, {due} as due, {attempts} as attempts, {max} as most,
        {holder} as holder, {error} as error, {expiries} as expiries
